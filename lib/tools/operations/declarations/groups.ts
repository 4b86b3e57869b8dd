// The operations on groups, limits and failing messages.

import * as v from 'valibot';
import { choiceField, filterField, reasonField, textField } from '../fields.ts';
import {
  applyGroupAction,
  type GroupVerb,
  previewGroupAction,
} from '../groups-and-limits/group-actions.ts';
import { readGroup } from '../groups-and-limits/groups.ts';
import { readGroups } from '../groups-and-limits/job-groups.ts';
import { readLimits } from '../groups-and-limits/limits.ts';
import { defineAction, defineList, defineView } from '../operation.ts';
import { readFailingPage, readMessageError } from '../queues/failing-messages.ts';
import { seenJob } from './seen-job.ts';

const groups = defineList({
  name: 'groups',
  refresh: 'list',
  fields: {
    name: filterField({
      label: 'Name',
      help: 'only the groups of this job, or with this group name',
    }),
    key: filterField({ label: 'Group', help: 'only the group with exactly this key' }),
    status: v.optional(
      choiceField(['blocked', 'waiting'] as const, {
        label: 'Status',
        help: 'only the groups that a failed job blocks, or only the others',
      }),
    ),
    error: filterField({
      label: 'Error',
      help: 'only the groups whose first job has an error with this name or id',
    }),
  },
  read: (source, query) => readGroups(source, query),
});

const groupFields = {
  name: textField({ label: 'Name', help: 'a job, a queue or a consumer' }),
  key: textField({
    label: 'Group',
    help: "the group's key, or the id of a message without a group",
  }),
};

export const showGroup = defineView({
  name: 'group',
  command: { name: 'groups show', arguments: ['name', 'key'] as const },
  refresh: 'detail',
  fields: groupFields,
  read: (source, query) => readGroup(source, query),
});

export const retryGroup = defineGroupAction('retry');
export const skipGroup = defineGroupAction('skip');

function defineGroupAction<Verb extends GroupVerb>(verb: Verb) {
  return defineAction({
    name: `group/${verb}`,
    command: { name: `groups ${verb}`, arguments: ['name', 'key'] as const },
    risk: verb === 'skip' ? 'always' : undefined,
    fields: {
      ...groupFields,
      reason: reasonField('your reason, which is saved in the job or the dead letter'),
      job: v.optional(seenJob),
      messageId: v.optional(v.string()),
    },
    preview: (source, request) => previewGroupAction(source, verb, request),
    apply: (source, request) => applyGroupAction(source, verb, request),
  });
}

const limits = defineList({
  name: 'limits',
  refresh: 'list',
  fields: {
    name: filterField({ label: 'Limit', help: 'only this limit' }),
    key: filterField({
      label: 'Key',
      help: 'only exactly this key of a limit, even if no job waits for it',
    }),
  },
  read: (source, query) => readLimits(source, query),
});

const failingMessages = defineList({
  name: 'failing-messages',
  refresh: 'list',
  fields: {
    name: filterField({ label: 'Queue', help: 'only the messages of this queue or consumer' }),
    group: filterField({
      label: 'Group or message id',
      help: 'only the messages with exactly this group or id',
    }),
    error: filterField({ label: 'Error', help: 'only the messages whose error has this name' }),
  },
  read: (source, query) => readFailingPage(source, query),
});

/** It may return personal data. */
const messageError = defineView({
  name: 'message-error',
  refresh: 'detail',
  fields: { queue: v.string(), id: v.string() },
  read: (source, query) => readMessageError(source, query),
});

export const groupOperations = [
  groups,
  showGroup,
  retryGroup,
  skipGroup,
  limits,
  failingMessages,
  messageError,
] as const;
