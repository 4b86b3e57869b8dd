// The operations on many jobs. The list and its actions have the same filters.

import * as v from 'valibot';
import { hours } from '../../../core/time.ts';
import { readFailures } from '../failures.ts';
import { readJobs } from '../jobs/list.ts';
import { defineView } from '../operation.ts';

const optionalText = v.optional(v.string());

const jobList = defineView({
  name: 'jobs',
  refresh: 'list',
  fields: {
    tab: v.optional(v.picklist(['all', 'active', 'waiting', 'retrying', 'failed'] as const)),
    name: optionalText,
    group: optionalText,
    error: optionalText,
    after: optionalText,
  },
  read: (source, query) => readJobs(source, query),
});

const failures = defineView({
  name: 'failures',
  refresh: 'costly',
  fields: {
    name: optionalText,
    hours: v.optional(v.pipe(v.string(), v.digits(), v.transform(Number))),
    hasMessages: v.optional(v.literal('true')),
  },
  read(source, { name, hours: period = 24, hasMessages }) {
    const since = Math.max(0, source.backend.clock.now() - hours(period));
    return readFailures(source, { name, since, hasMessages: hasMessages === 'true' });
  },
});

export const jobListOperations = [jobList, failures] as const;
