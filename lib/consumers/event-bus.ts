import type { SqsHandler } from '../batch/sqs-handler.ts';
import { permanent } from '../core/failure.ts';
import { targets } from '../core/resources.ts';
import type { Backend } from '../ports/backend.ts';
import { fifoHandler } from '../queue/fifo-handler.ts';
import { outageError } from '../store/commit.ts';

/**
 * Creates the consumer that forwards every event to an EventBridge bus, unchanged and at least once.
 *
 * An outage of the bus counts as no failure. An event that the bus rejects goes to the dead-letter queue.
 */
export function eventBusHandler(backend: Backend): SqsHandler {
  return fifoHandler(
    {
      parse: (body) => body,
      async handle({ id, groupId, body }) {
        const [result] = await backend.sender.send(targets.bus, [{ id, groupId, body }]);
        if (result?.kind === 'sent') return undefined;
        if (result?.kind === 'refused')
          throw permanent('event-refused', `the event bus rejected the event: ${result.reason}`);
        throw outageError(`the event bus is unavailable: ${result?.reason}`);
      },
    },
    backend,
  );
}
