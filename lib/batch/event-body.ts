import { toFields } from '../core/values/fields.ts';
import { isWellFormed, parseReceivedJson } from '../core/values/json.ts';
import { parseJsonBody } from './parse-body.ts';

/**
 * Returns the key of the job that a message is about, for operators: the group of an event is often only a hash.
 * Returns `undefined` unless lanekeeper has written the body, since the `key` of another sender may be a secret.
 */
export function findJobKey(body = ''): string | undefined {
  try {
    const { source, key } = toFields(unwrapEvent(body));
    if (!String(source).startsWith('/lanekeeper/') || typeof key !== 'string') return undefined;
    // If DynamoDB refused a failure's row because of a forged key, the failure would not be counted.
    return key.length <= 1_024 && isWellFormed(key) ? key : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the JSON of an event that may be wrapped by SNS, by EventBridge, or by both. We have written it, so a long
 * number in it was a JavaScript number, and stays one.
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
