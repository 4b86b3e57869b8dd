// The operations on queues.

import * as v from 'valibot';
import { textField } from '../fields.ts';
import { defineAction, defineView } from '../operation.ts';
import { listDeadLetters } from '../queues/dead-letters.ts';
import { applyPauseAction, previewPauseAction } from '../queues/pause.ts';
import { readQueue, readQueues } from '../queues/queues.ts';
import type { PauseAction } from '../queues/views.ts';

const queueField = textField({ label: 'Queue', help: 'a job, a queue or a consumer' });

const queues = defineView({ name: 'queues', refresh: 'list', fields: {}, read: readQueues });

const queue = defineView({
  name: 'queue',
  refresh: 'list',
  fields: { name: v.string() },
  read: (source, { name }) => readQueue(source, name),
});

const deadLetters = defineView({
  name: 'dead-letters',
  refresh: 'never',
  fields: { queue: queueField },
  read: (source, { queue }) => listDeadLetters(source, queue),
});

export const pauseQueue = definePauseAction('pause');
export const resumeQueue = definePauseAction('resume');

function definePauseAction<Kind extends PauseAction['kind']>(kind: Kind) {
  return defineAction({
    name: `queue/${kind}`,
    command: { name: `queues ${kind}`, arguments: ['queue'] },
    fields: { queue: queueField },
    preview: (source, { queue }) => previewPauseAction(source, { kind, queue }),
    apply: (source, { queue }) => applyPauseAction(source, { kind, queue }),
  });
}

export const queueOperations = [queues, queue, deadLetters, pauseQueue, resumeQueue] as const;
