// The operations on the two outboxes: the events in the jobs' rows, and the messages in PostgreSQL.

import * as v from 'valibot';
import { countField, filterField, periodFields, textField } from '../fields.ts';
import { defineAction, defineList } from '../operation.ts';
import { applyDropEvent, previewDropEvent } from '../outbox/drop-event.ts';
import { applyResend, listLateEvents, previewResend } from '../outbox/late-events.ts';
import {
  applyDropMessage,
  listWaitingGroups,
  previewDropMessage,
} from '../outbox/postgres-messages.ts';
import { applyReplay, previewReplay, type SendReplay } from '../outbox/replay.ts';

const jobFilters = {
  name: filterField({
    label: 'Job name',
    placeholder: 'NAME',
    help: 'only events of the jobs with this name',
  }),
  key: filterField({
    label: 'Job key',
    placeholder: 'KEY',
    help: 'only events of a job with this key',
  }),
};

export const lateEvents = defineList({
  name: 'events',
  command: { name: 'outbox list' },
  refresh: 'list',
  fields: jobFilters,
  read: listLateEvents,
});

export const resendEvents = defineAction({
  name: 'events/resend',
  command: { name: 'outbox retry' },
  fields: jobFilters,
  preview: previewResend,
  apply: applyResend,
});

export const dropEvent = defineAction({
  name: 'events/drop',
  command: { name: 'outbox drop', arguments: ['name', 'key'] as const },
  risk: 'always',
  fields: {
    name: textField({ label: 'Job name', help: "the job's name, or its id" }),
    key: jobFilters.key,
    event: v.optional(v.string()),
  },
  preview: previewDropEvent,
  apply: applyDropEvent,
});

export const replayEvents = defineAction({
  name: 'events/replay',
  command: { name: 'outbox replay', arguments: ['name', 'key'] as const },
  risk: 'always',
  fields: {
    ...jobFilters,
    group: filterField({ label: 'Group', placeholder: 'KEY', help: 'only events of this group' }),
    ...periodFields('happened'),
    for: filterField({
      label: 'Only for these consumers (--for)',
      placeholder: 'A,B',
      help: 'only for these consumers',
    }),
    as: filterField({
      label: 'Repeat processed events under this label (--as)',
      placeholder: 'LABEL',
      help: 'also repeat events that the consumers have already processed',
    }),
    rate: v.optional(
      countField({ label: 'Events per second', help: 'maximum events per second' }),
      '100',
    ),
    events: v.optional(v.number()),
    send: v.optional(v.custom<SendReplay>((send) => typeof send === 'function')),
  },
  preview: previewReplay,
  apply: applyReplay,
});

export const postgresGroups = defineList({
  name: 'postgres',
  command: { name: 'outbox list --postgres' },
  refresh: 'list',
  fields: {
    target: filterField({
      label: 'Queue or topic',
      placeholder: 'NAME',
      help: 'only messages in PostgreSQL for this queue or topic',
    }),
    group: filterField({
      label: 'Group',
      placeholder: 'KEY',
      help: 'only messages in PostgreSQL of this group',
    }),
  },
  read: listWaitingGroups,
});

export const dropPostgresMessage = defineAction({
  name: 'postgres/drop',
  command: { name: 'outbox drop --postgres', arguments: ['id'] as const },
  risk: 'always',
  fields: {
    id: v.pipe(
      textField({ label: 'Message', help: 'the id of a row' }),
      v.uuid(
        ({ input }) =>
          `must be the UUID of an outbox row, got "${input}". Find the id with "lanekeeper outbox list --postgres"`,
      ),
    ),
  },
  preview: previewDropMessage,
  apply: applyDropMessage,
});

export const eventOperations = [
  lateEvents,
  resendEvents,
  dropEvent,
  replayEvents,
  postgresGroups,
  dropPostgresMessage,
] as const;
