// The operations on queues.

import * as v from 'valibot';
import { bodyField, filterField, textField } from '../fields.ts';
import { defineAction, defineList, defineView } from '../operation.ts';
import { applyPauseAction, previewPauseAction } from '../queues/pause.ts';
import { listQueues, readQueue } from '../queues/queues.ts';
import { previewSending, sendMessage } from '../queues/send.ts';
import type { PauseAction } from '../queues/views.ts';
import { listWaitingMessages } from '../queues/waiting-messages.ts';

export const queueField = textField({ label: 'Queue', help: 'a job, a queue or a consumer' });

export const groupFilter = filterField({
  label: 'Group',
  placeholder: 'KEY',
  help: 'only messages of this group',
});

const queues = defineList({
  name: 'queues',
  refresh: 'list',
  fields: {
    name: filterField({ label: 'Name contains', help: 'a part of the name of a queue or its job' }),
  },
  read: listQueues,
});

const queue = defineView({
  name: 'queue',
  refresh: 'list',
  fields: { name: queueField },
  read: (source, { name }) => readQueue(source, name),
});

const messages = defineList({
  name: 'messages',
  refresh: 'list',
  fields: { queue: queueField, group: groupFilter },
  read: listWaitingMessages,
});

export const sendToQueue = defineAction({
  name: 'queue/send',
  command: { name: 'queues send', arguments: ['queue', 'body'] as const },
  fields: {
    queue: queueField,
    group: v.optional(
      textField({
        label: 'Group',
        placeholder: 'KEY',
        help: 'the message group, which a FIFO queue requires',
      }),
    ),
    body: bodyField({ label: 'Body', help: 'the message' }),
    id: v.optional(
      textField({
        label: 'Deduplication id (optional)',
        placeholder: 'ID',
        help: 'the deduplication id for a FIFO queue (default: a new one)',
      }),
    ),
  },
  preview: previewSending,
  apply: sendMessage,
});

export const pauseQueue = definePauseAction('pause');
export const resumeQueue = definePauseAction('resume');

function definePauseAction<Kind extends PauseAction['kind']>(kind: Kind) {
  return defineAction({
    name: `queue/${kind}`,
    command: { name: `queues ${kind}`, arguments: ['queue'] as const },
    fields: { queue: queueField },
    preview: (source, { queue }) => previewPauseAction(source, { kind, queue }),
    apply: (source, { queue }) => applyPauseAction(source, { kind, queue }),
  });
}

export const queueOperations = [
  queues,
  queue,
  messages,
  sendToQueue,
  pauseQueue,
  resumeQueue,
] as const;
