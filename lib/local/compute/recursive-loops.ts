/*
 * Imitates Lambda's recursive loop detection, so that a test notices a loop that AWS would stop.
 *
 * When an invocation sends a message that causes another invocation, the two belong to one *chain*. Each message
 * carries its chain as its `lineage`, the names of the queues whose functions have led to it. A redelivery doesn't
 * lengthen a chain. A write to DynamoDB carries no lineage, so the work that it triggers starts a new chain.
 */

import type { SQSEvent } from 'aws-lambda';
import { jobOrderAdvice } from '../../core/advice.ts';
import { isUntraced, type Sender } from '../../core/ports/sender.ts';
import type { MemoryQueue } from '../sqs/fifo-queue.ts';
import type { Lineage } from '../sqs/queue-messages.ts';
import type { CreateHandler } from './lambda-function.ts';

/** From the Lambda developer guide, "Use Lambda recursive loop detection to prevent infinite loops". */
const maxInvocationsPerChain = 16;

export const recursiveLoopAdvice = `Lambda stopped this message as a recursive loop, because the chain of messages that led to it has invoked the same function ${maxInvocationsPerChain} times. Instead of sending a new message, submit a job, with a job key that identifies this one piece of work. ${jobOrderAdvice}`;

/** Wraps a queue's handler, so that it passes its chain on to the messages that it sends, and throws in a loop. */
export function detectRecursiveLoops(
  queue: MemoryQueue,
  createHandler: CreateHandler<SQSEvent>,
): CreateHandler<SQSEvent> {
  return (backend, gate) => {
    // The chain of the current invocation, including the invocation itself.
    let lineage: Lineage = [];
    const sender: Sender = {
      knows: (target) => backend.sender.knows(target),
      countMessages: (target) => backend.sender.countMessages(target),
      send(target, messages, scope) {
        // Lambda tracks a chain in the X-Ray header. On AWS, lanekeeper sends some messages without that header, such
        // as delayed ones, so that they don't count as a loop. Here, these *untraced* messages get no lineage.
        const tracedMessages = messages.map((message) =>
          isUntraced(message) ? message : { ...message, lineage },
        );
        return backend.sender.send(target, tracedMessages, scope);
      },
    };
    const handler = createHandler({ ...backend, sender }, gate);
    return (event, context) => {
      const chain = findShortestChain(queue, event);
      if (isRecursiveLoop(queue, chain)) throw new Error(recursiveLoopAdvice);
      lineage = [...chain, queue.name];
      return handler(event, context);
    };
  };
}

/**
 * Returns the chain of a batch. We take the shortest chain among its messages, so that unrelated messages never add up
 * to a loop. A scheduled event has no messages, so its chain is empty.
 */
function findShortestChain(queue: MemoryQueue, { Records = [] }: Partial<SQSEvent>): Lineage {
  const chains = Records.map(({ messageId }) => queue.peek(messageId)?.lineage ?? []);
  return chains.toSorted((a, b) => a.length - b.length)[0] ?? [];
}

export function isRecursiveLoop(queue: MemoryQueue, lineage: Lineage = []): boolean {
  return lineage.filter((name) => name === queue.name).length >= maxInvocationsPerChain;
}
