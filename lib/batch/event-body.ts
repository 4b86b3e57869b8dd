import { eventSourcePrefix } from '../core/stored/message-ids.ts';
import { toFields } from '../core/values/fields.ts';
import { parseReceivedJson } from '../core/values/json.ts';
import { parseJsonBody } from './parse-body.ts';

/**
 * Returns the key of the job that a message is about. We show it to operators, because an event's group id is often
 * only a hash. Returns `undefined` unless lanekeeper has written the body, since another sender's `key` may be a
 * secret.
 */
export function findJobKey(body = ''): string | undefined {
  try {
    const { source, key } = toFields(unwrapEvent(body));
    if (!String(source).startsWith(eventSourcePrefix) || typeof key !== 'string') return undefined;
    // We save the key in the DynamoDB row that counts a message's failures. If a forged key made DynamoDB refuse that
    // row, the failure would not be counted.
    return key.length <= 1_024 && key.isWellFormed() ? key : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Parses one of our events, which may be wrapped by SNS, by EventBridge, or by both. Long numbers are parsed as
 * ordinary JavaScript numbers, because that is what they were when we wrote the event.
 *
 * @throws Failure `body-not-json`
 */
export function unwrapEvent(body: string): unknown {
  return unwrapValue(parseJsonBody(body, parseReceivedJson));
}

function unwrapValue(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || 'specversion' in value) return value;
  if ('Type' in value && 'Message' in value && typeof value.Message === 'string')
    return unwrapEvent(value.Message);
  if ('detail-type' in value && 'detail' in value) return unwrapValue(value.detail);
  return value;
}
