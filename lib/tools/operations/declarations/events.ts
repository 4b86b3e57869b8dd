// The operations on events and schedules.

import * as v from 'valibot';
import { readBacklog } from '../events.ts';
import { textField } from '../fields.ts';
import { defineList, defineView } from '../operation.ts';
import { readPostgres } from '../postgres.ts';
import { readSchedules } from '../schedules.ts';
import { say } from '../text.ts';

const lateEvents = defineList({
  name: 'events',
  refresh: 'list',
  fields: {
    name: v.optional(
      textField({ label: 'Job name', placeholder: 'NAME', help: 'only events of these jobs' }),
    ),
  },
  async read(source, { name }) {
    if (source.catalog.jobs.length === 0) return { items: [], next: undefined, incomplete: [] };
    const { kind, value } = await readBacklog(source, 40, name === undefined ? undefined : [name]);
    const incomplete = kind === 'cut-off' ? [say`More events are late than these.`] : [];
    return { items: value, next: undefined, incomplete };
  },
});

const postgres = defineView({
  name: 'postgres',
  refresh: 'list',
  fields: {},
  read: (source) => readPostgres(source),
});

const schedules = defineView({
  name: 'schedules',
  refresh: 'list',
  fields: {},
  read: readSchedules,
});

export const eventOperations = [lateEvents, postgres, schedules] as const;
