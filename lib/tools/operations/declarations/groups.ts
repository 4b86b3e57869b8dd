// The operations on groups and limits.

import * as v from 'valibot';
import { readGroup, readGroups } from '../groups-and-limits/groups.ts';
import { readLimits } from '../groups-and-limits/limits.ts';
import { defineView } from '../operation.ts';
import { listFailingMessages, readMessageError } from '../queues/failing-messages.ts';

const groups = defineView({
  name: 'groups',
  refresh: 'list',
  fields: {},
  read: (source) => readGroups(source),
});

const group = defineView({
  name: 'group',
  refresh: 'detail',
  fields: { name: v.string(), key: v.string() },
  read: (source, query) => readGroup(source, query),
});

const limits = defineView({
  name: 'limits',
  refresh: 'list',
  fields: { name: v.optional(v.string()), key: v.optional(v.string()) },
  read: (source, query) => readLimits(source, query),
});

const failingMessages = defineView({
  name: 'failing-messages',
  refresh: 'list',
  fields: { name: v.optional(v.string()) },
  read: (source, query) => listFailingMessages(source, query),
});

/** It may return personal data. */
const messageError = defineView({
  name: 'message-error',
  refresh: 'detail',
  fields: { queue: v.string(), id: v.string() },
  read: (source, query) => readMessageError(source, query),
});

export const groupOperations = [groups, group, limits, failingMessages, messageError] as const;
