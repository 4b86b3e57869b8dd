/*
 * Simulates three things for `startLocal` and `lanekeeper dev`: sending messages, an SNS topic, and changing a
 * message's visibility timeout. A *target* is a queue or a topic to which code sends by a name, such as `job-payout`.
 */

import { isFailure } from '../../core/failures/failure.ts';
import type { Clock } from '../../core/ports/clock.ts';
import {
  checkSendRequest,
  failAll,
  findTimingProblem,
  type OutgoingMessage,
  type Sender,
  type SendResult,
} from '../../core/ports/sender.ts';
import type { Visibility } from '../../core/ports/visibility.ts';
import { sizeLimits } from '../../core/resources/timeouts-and-sizes.ts';
import { targets } from '../../core/stored/names.ts';
import type { FaultInjector } from '../faults/faults.ts';
import type { MemoryQueue } from './fifo-queue.ts';
import {
  DeduplicationWindow,
  type MessageInput,
  toMessageInput,
  validateMessage,
} from './queue-messages.ts';

export type SendTarget = MemoryQueue | MemoryTopic;

/** Creates a sender whose requests can fail with the faults that a test has injected through `local.faults`. */
export function createMemorySender(
  targetsByName: ReadonlyMap<string, SendTarget>,
  faults?: FaultInjector,
): Sender {
  return {
    knows: (name) => targetsByName.has(name),
    async countMessages(name) {
      const target = targetsByName.get(name);
      if (target === undefined || target instanceof MemoryTopic) return undefined;
      return faults?.isDown(getServiceName(name, target)) ? undefined : target.countVisible();
    },
    async send(name, messages, scope) {
      checkSendRequest(messages);
      const target = targetsByName.get(name);
      if (target === undefined)
        return failAll(
          messages,
          `the queue or topic "${name}" does not exist. Correct the name, or add the missing job or queue to your config`,
        );
      if (faults?.isDown(getServiceName(name, target)))
        return failAll(
          messages,
          `the queue or topic "${name}" is unavailable until the injected outage ends`,
        );
      if (scope?.isOpen() === false) return failAll(messages, 'the invocation has ended');

      // `trigger` uses up and returns the fault, if a test has injected it. `publish` stands for any request to send.
      const failsPartially =
        messages.length > 1 && faults?.trigger('failPartially', ['publish'], name);
      const rejectsFirst = faults?.trigger('rejectMessage', ['publish'], name);
      return messages.map((message, index) => {
        if (rejectsFirst && index === 0)
          return { kind: 'refused', reason: 'the message is invalid' };
        if (failsPartially && index % 2 === 0)
          return { kind: 'outage', reason: 'the service is overloaded' };
        return sendToMemoryQueue(name, target, message);
      });
    },
  };
}

/**
 * Returns the name by which `faults.outage` takes a target down. For a job, this is the name of its queue. So if the
 * targets `job-payout` and `job-refund` share the queue `job-billing.fifo`, an outage of `job-billing` affects both.
 */
function getServiceName(name: string, target: SendTarget): string {
  // `targets.job('')` is the prefix `job-`.
  const isJobQueue = name.startsWith(targets.job('')) && !(target instanceof MemoryTopic);
  return isJobQueue ? target.name.replace(/\.fifo$/, '') : name;
}

function sendToMemoryQueue(name: string, target: SendTarget, message: OutgoingMessage): SendResult {
  const isFifo = target instanceof MemoryTopic || target.isFifo;
  const reason = findTimingProblem(message, name, isFifo ? 'fifo' : 'standard-queue');
  if (reason !== undefined) return { kind: 'refused', reason };
  try {
    target.send(toMessageInput(message));
    return { kind: 'sent' };
  } catch (error) {
    if (isFailure(error)) return { kind: 'refused', reason: error.message };
    throw error;
  }
}

/** An SNS FIFO topic in memory. It drops duplicates, and forwards all other messages to each subscriber in order. */
export class MemoryTopic {
  /** The subscribed queues. The list is replaced when `lanekeeper dev` reloads the user's config. */
  subscribers: readonly MemoryQueue[];
  readonly #deduplication: DeduplicationWindow;
  readonly #published: MessageInput[] | undefined;

  /**
   * With `keepsMessages`, the topic remembers every message, so that a test can read them with `published`.
   * `lanekeeper dev` turns this off, because it may run for days, and the list would keep growing.
   */
  constructor(clock: Clock, subscribers: readonly MemoryQueue[], { keepsMessages = true } = {}) {
    this.#published = keepsMessages ? [] : undefined;
    this.subscribers = subscribers;
    this.#deduplication = new DeduplicationWindow(clock);
  }

  /** @throws Failure if SNS would refuse the message */
  send(message: MessageInput): void {
    validateMessage(message, true, sizeLimits.snsMessage);
    this.#published?.push(message);
    if (this.#deduplication.findOriginal(message) !== undefined) return;
    this.#deduplication.add(message, message.dedupId);
    for (const queue of this.subscribers) queue.send(message);
  }

  /** Returns all accepted messages in order, including duplicates. */
  published(): readonly MessageInput[] {
    return this.#published ?? [];
  }
}

export function createMemoryVisibility(queues: readonly MemoryQueue[]): Visibility {
  return {
    async changeVisibility(queueArn, changes) {
      const queue = queues.find(({ arn }) => arn === queueArn);
      return changes.map(
        ({ receiptHandle, timeout }) => queue?.changeVisibility(receiptHandle, timeout) ?? 'outage',
      );
    },
  };
}
