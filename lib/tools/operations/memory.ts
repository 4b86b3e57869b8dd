/*
 * Lists waiting messages and the rows of the user's tables, for the web console. This only works when `lanekeeper dev`
 * simulates AWS in memory, because the real SQS can't list its messages, and the real DynamoDB would need a scan.
 */

import { fatal } from '../../core/failures/failure.ts';
import type { Instant } from '../../core/time.ts';
import { toFields } from '../../core/values/fields.ts';
import { parseReceivedJson, tryParseJson } from '../../core/values/json.ts';
import type { StoredMessage } from '../../local/sqs/queue-messages.ts';
import type { Memory, Source } from './source.ts';

const maxGroups = 20;
const maxMessagesPerGroup = 6;

export function requireMemory({ memory }: Source): Memory {
  if (memory !== undefined) return memory;
  throw fatal(
    'request-invalid',
    'the console can show this data only for the in-memory queues and tables of lanekeeper dev. Start "lanekeeper dev" without --endpoint, and open its console',
  );
}

/** Lists the first messages of the first groups of each queue, in the order of their delivery. */
export function listWaitingMessages(memory: Memory, now: Instant) {
  return memory.listQueues().map((queue) => {
    const groups = Map.groupBy(queue.messages(), ({ group }) => group);
    const firstGroups = [...groups].slice(0, maxGroups).map(([group, messages]) => ({
      group,
      count: messages.length,
      messages: messages
        .slice(0, maxMessagesPerGroup)
        .map((one) => describeStoredMessage(one, now)),
    }));
    return { addresses: [queue.name, queue.arn], groupCount: groups.size, groups: firstGroups };
  });
}

function describeStoredMessage(message: StoredMessage, now: Instant) {
  const { id, body, receiveCount, visibleAt } = message;
  return { id, label: findLabel(body), isInFlight: receiveCount > 0 && visibleAt > now };
}

/**
 * Picks a short label for a message from its JSON body. A job's messages and events are CloudEvents, and their label is
 * the job's `key`. For any other message, we use the body's `id`, or else its `key`.
 */
function findLabel(body: string): string | undefined {
  const { key, id, specversion } = toFields(tryParseJson(body, parseReceivedJson));
  const isCloudEvent = specversion !== undefined;
  const label = isCloudEvent ? key : (id ?? key);
  return typeof label === 'string' ? label : undefined;
}
