// The operations on schedules.

import { filterField } from '../fields.ts';
import { checkJobName } from '../jobs/find-job.ts';
import { defineList } from '../operation.ts';
import { listSchedules } from '../schedules.ts';

const schedules = defineList({
  name: 'schedules',
  refresh: 'list',
  fields: {
    name: filterField({ label: 'Job name', help: 'only the schedules of this job' }),
  },
  async read(source, query) {
    if (query.name !== undefined) await checkJobName(source, query.name);
    return listSchedules(source, query);
  },
});

export const scheduleOperations = [schedules] as const;
