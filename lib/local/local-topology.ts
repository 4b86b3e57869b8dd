/*
 * Works out the *topology* for `startLocal`: the queues, topics and tables that the environment needs. We derive it
 * with the same code as a deployment does, and then apply the test's own settings, such as `timeout` and `handlers`.
 */

import type { SqsHandler } from '../batch/sqs-handler.ts';
import { renameAdvice } from '../core/advice.ts';
import { fatal, settingFailure } from '../core/failures/failure.ts';
import { resolveFunctionSettings } from '../core/resources/function-settings.ts';
import {
  chooseFifoHandlerBatchSize,
  fifoHandlerReceiveCount,
  sqsMaximum,
} from '../core/resources/queue-limits.ts';
import { describeDefinitions } from '../plan/config/describe-config.ts';
import { createTopology, type PlannedQueue, type Topology } from '../plan/topology.ts';
import type { Queue } from '../queues/definition.ts';
import type { SharedParts } from './assemble.ts';

export const toFunctionName = (queueName: string): string => queueName.replace(/\.fifo$/, '');

type Settings = SharedParts['settings'];

/** Returns the topology that a deployment would have, with the changes that the settings of `startLocal` ask for. */
export function createLocalTopology(settings: Settings): Topology {
  const { timeout, runOn, handlers = {} } = settings;
  if (timeout !== undefined && !(timeout >= 0))
    throw fatal('mapping-invalid', `timeout must be a duration such as minutes(1), got ${timeout}`);
  checkMaxReceiveCount(settings.maxReceiveCount);

  const queues = [...(settings.queues ?? []), ...Object.entries(handlers).map(toQueue)];
  const description = describeDefinitions({ ...settings, queues });
  const workers = description.workers.map((worker) => ({
    ...worker,
    timeout: timeout ?? worker.timeout,
    runOn: runOn === 'container' ? runOn : worker.runOn,
  }));
  // `engine` adds the queue and the topic that lanekeeper's built-in functions need. `startLocal` always runs those
  // functions, even if the config has no jobs.
  const topology = createTopology({ ...description, workers }, { engine: true });
  checkUniqueNames(topology.queues.map(({ localName }) => toFunctionName(localName)));
  return {
    ...topology,
    queues: topology.queues.map((queue) => setQueueLimits(queue, settings)),
  };
}

function checkMaxReceiveCount(count: number = sqsMaximum.receiveCount): void {
  if (Number.isInteger(count) && count >= 1 && count <= sqsMaximum.receiveCount) return;
  throw fatal(
    'mapping-invalid',
    `maxReceiveCount must be an integer from 1 to ${sqsMaximum.receiveCount}, got ${count}`,
  );
}

/**
 * Wraps an entry of `handlers`, which is a plain Lambda handler, in a definition like the result of `defineQueue`. It
 * is then planned like any other queue, so that a PostgreSQL transaction can send messages to it too.
 */
function toQueue([name, handler]: readonly [string, SqsHandler]): Queue {
  if (typeof handler !== 'function')
    throw settingFailure(
      `handlers["${name}"] must be a Lambda handler, such as the result of fifoHandler, got ${typeof handler}. If this is the result of defineQueue, list it in the setting "queues" instead`,
    );
  return {
    ...resolveFunctionSettings(`queue "${name}"`, {}),
    kind: 'queue',
    name: toFunctionName(name),
    fifo: name.endsWith('.fifo'),
    uses: [],
    canBlock: false,
    hasInboxId: false,
    '~createHandler': () => handler,
  };
}

function checkUniqueNames(names: readonly string[]): void {
  const duplicate = names.find((name, index) => names.indexOf(name) < index);
  if (duplicate !== undefined)
    throw fatal('queue-name-twice', `two queues are named "${duplicate}". ${renameAdvice}`);
}

/**
 * Sets the batch size and `maxReceiveCount` of one of the user's queues. A queue from `handlers` gets the defaults with
 * which our CDK construct `QueueFunction` deploys a plain handler. The test's `maxReceiveCount` overrides any default.
 */
function setQueueLimits(queue: PlannedQueue, settings: Settings): PlannedQueue {
  if (queue.kind !== 'queue') return queue;
  const defaults = Object.hasOwn(settings.handlers ?? {}, queue.localName)
    ? {
        maxReceiveCount: fifoHandlerReceiveCount,
        batchSize: chooseFifoHandlerBatchSize(queue.fifo),
      }
    : queue.limits;
  const { maxReceiveCount = defaults.maxReceiveCount } = settings;
  return { ...queue, limits: { ...queue.limits, ...defaults, maxReceiveCount } };
}
