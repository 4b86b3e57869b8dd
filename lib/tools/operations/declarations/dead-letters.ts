// The operations on dead letters. The list, the redrive and the purge have the same filters.

import * as v from 'valibot';
import { countField, filterField, flagField, periodFields } from '../fields.ts';
import { defineAction, defineList } from '../operation.ts';
import { listDeadLetters } from '../queues/dead-letter-list.ts';
import { previewRemoval, removeDeadLetters } from '../queues/redrive.ts';
import { groupFilter, queueField } from './queues.ts';

const defineIdFilter = (help: string) =>
  filterField({ label: 'Message id', placeholder: 'ID', help });

const filters = {
  queue: queueField,
  id: defineIdFilter('only the message with this id'),
  group: groupFilter,
  error: filterField({
    label: 'Error',
    placeholder: 'ERROR',
    help: 'only messages that failed with this error',
  }),
  ...periodFields('failed'),
};

const limitHelp = 'stop after this many messages';

/** It returns personal data. */
export const deadLetterList = defineList({
  name: 'dead-letters',
  command: { name: 'dead-letters list', arguments: ['queue'] as const },
  refresh: 'never',
  fields: {
    ...filters,
    id: defineIdFilter('only the message with this id, with its body and request id'),
    limit: v.optional(countField({ label: 'Per page', help: limitHelp }), '100'),
  },
  read: listDeadLetters,
});

const removalFields = {
  ...filters,
  limit: v.optional(
    countField({ label: 'Stop after this many messages (optional)', help: limitHelp }),
  ),
  newestShown: v.optional(v.number()),
  askedAt: v.optional(v.number()),
};

export const redriveDeadLetters = defineAction({
  name: 'dead-letters/redrive',
  command: { name: 'dead-letters redrive', arguments: ['queue'] as const },
  risk: 'always',
  fields: {
    ...removalFields,
    rate: v.optional(
      countField({ label: 'Messages per second', help: 'maximum messages per second' }),
      '10',
    ),
  },
  preview: (source, input, call) => previewRemoval(source, { ...input, kind: 'redrive' }, call),
  apply: (source, input, call) => removeDeadLetters(source, { ...input, kind: 'redrive' }, call),
});

export const purgeDeadLetters = defineAction({
  name: 'dead-letters/purge',
  command: { name: 'dead-letters purge', arguments: ['queue'] as const },
  risk: 'always',
  fields: { ...removalFields, all: flagField({ label: 'All', help: 'delete without a filter' }) },
  preview: (source, input, call) => previewRemoval(source, { ...input, kind: 'purge' }, call),
  apply: (source, input, call) => removeDeadLetters(source, { ...input, kind: 'purge' }, call),
});

export const deadLetterOperations = [deadLetterList, redriveDeadLetters, purgeDeadLetters] as const;
