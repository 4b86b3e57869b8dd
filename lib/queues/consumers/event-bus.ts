import type { SqsHandler } from '../../batch/sqs-handler.ts';
import { isReplayForOthers } from '../../core/cloud-event.ts';
import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { outageError } from '../../core/ports/commit.ts';
import { busConsumerName, targets } from '../../core/stored/names.ts';
import { toFields } from '../../core/values/fields.ts';
import { tryParseJson } from '../../core/values/json.ts';
import { createHandlerOn } from '../create-handler.ts';
import { defineQueue } from '../define-queue.ts';

/**
 * Creates the consumer that forwards every event to an EventBridge bus, unchanged and at least once.
 *
 * If an operator replays events for other consumers only, this consumer skips them, because the bus's targets would
 * repeat their work. An outage of the bus doesn't use up an event's attempts. An event that the bus rejects goes to the
 * dead-letter queue.
 */
export function eventBusHandler(backend: Backend): SqsHandler {
  const forwarder = defineQueue({
    name: busConsumerName,
    parse: (body) => body,
    async handle({ id, groupId, body }) {
      if (isReplayForOthers(busConsumerName, toFields(tryParseJson(body)))) return undefined;
      const [result] = await backend.sender.send(targets.bus, [{ id, groupId, body }]);
      if (result?.kind === 'sent') return undefined;
      if (result?.kind === 'refused')
        throw fatal('event-refused', `the event bus rejected the event: ${result.reason}`);
      throw outageError(`the event bus is unavailable: ${result?.reason}`);
    },
  });
  return createHandlerOn(forwarder, backend);
}
