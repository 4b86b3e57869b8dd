import type { SqsHandler } from '../batch/sqs-handler.ts';
import { permanent } from '../core/failure.ts';
import { busConsumerName, targets } from '../core/resources.ts';
import { createHandler } from '../definitions/create-handler.ts';
import type { Backend } from '../ports/backend.ts';
import { defineQueue } from '../queue/define-queue.ts';
import { outageError } from '../store/commit.ts';

/**
 * Creates the consumer that forwards every event to an EventBridge bus, unchanged and at least once.
 *
 * An outage of the bus counts as no failure. An event that the bus rejects goes to the dead-letter queue.
 */
export function eventBusHandler(backend: Backend): SqsHandler {
  const forwarder = defineQueue({
    name: busConsumerName,
    parse: (body) => body,
    async handle({ id, groupId, body }) {
      const [result] = await backend.sender.send(targets.bus, [{ id, groupId, body }]);
      if (result?.kind === 'sent') return undefined;
      if (result?.kind === 'refused')
        throw permanent('event-refused', `the event bus rejected the event: ${result.reason}`);
      throw outageError(`the event bus is unavailable: ${result?.reason}`);
    },
  });
  return createHandler(forwarder, backend);
}
