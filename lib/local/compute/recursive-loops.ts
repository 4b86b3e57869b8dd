import type { SQSEvent } from 'aws-lambda';
import { isUntraced, type Sender } from '../../core/ports/sender.ts';
import type { MemoryQueue } from '../sqs/fifo-queue.ts';
import type { Lineage } from '../sqs/queue-messages.ts';
import type { CreateHandler } from './lambda-function.ts';

/** From the Lambda developer guide, "Use Lambda recursive loop detection to prevent infinite loops". */
const maxInvocationsPerChain = 16;

export const recursiveLoopAdvice = `Lambda stopped it as a recursive loop: its chain of messages has invoked the function ${maxInvocationsPerChain} times. Instead of sending a new message, return retryLater or submit a job`;

/**
 * Adds Lambda's recursive loop detection to the function of a queue.
 *
 * Each message that the function sends continues the chain of the messages that invoked it. A redelivery doesn't
 * lengthen a chain, and a write to DynamoDB, an early send or a delayed message ends it. A batch counts as its shortest
 * chain, so that unrelated messages never add up to a loop.
 */
export function detectRecursiveLoops(
  queue: MemoryQueue,
  createHandler: CreateHandler<SQSEvent>,
): CreateHandler<SQSEvent> {
  return (backend, gate) => {
    let lineage: Lineage = [];
    const sender: Sender = {
      knows: (target) => backend.sender.knows(target),
      countMessages: (target) => backend.sender.countMessages(target),
      send(target, messages, scope) {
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

/** A scheduled event has no records, so it starts a new chain. */
function findShortestChain(queue: MemoryQueue, { Records = [] }: Partial<SQSEvent>): Lineage {
  const chains = Records.map(({ messageId }) => queue.peek(messageId)?.lineage ?? []);
  return chains.toSorted((a, b) => a.length - b.length)[0] ?? [];
}

export function isRecursiveLoop(queue: MemoryQueue, lineage: Lineage = []): boolean {
  return lineage.filter((name) => name === queue.name).length >= maxInvocationsPerChain;
}
