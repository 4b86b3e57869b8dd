import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { fifoHandler, streamHandler } from '../../lib/index.ts';
import {
  contextWithoutDeadline,
  failedIds,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';

const handle = async () => {};

describe('the test event that S3 sends to a new destination', () => {
  const testEvent = JSON.stringify({ Service: 'Amazon S3', Event: 's3:TestEvent', Bucket: 'b' });
  const upload = JSON.stringify({ Records: [{ key: 's3:TestEvent' }] });
  const schema = v.object({ Records: v.array(v.unknown()) });
  const wrap = (Message: string) => JSON.stringify({ Type: 'Notification', Message });

  it.each([
    ['directly', {}, String],
    ['through SNS', { unwrap: 'sns' } as const, wrap],
  ])('is deleted without a failure if it comes %s', async (_, settings, toBody) => {
    const seen: string[] = [];
    const handler = fifoHandler({
      ...settings,
      schema,
      handle: async ({ id }) => void seen.push(id),
    });
    const Records = Object.entries({ testEvent, upload }).map(([id, text]) =>
      sqsRecord(id, { body: toBody(text), queue: standardQueue }),
    );

    expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual([]);
    expect(seen).toEqual(['upload']);
  });
});

describe('unwrap', () => {
  it.each([
    [{ schema: v.any(), unwrap: 'eventbridge' }, `'sns' or 'event-bridge', got "eventbridge"`],
    [{ parse: String, unwrap: 'sns' }, '"unwrap" works only with "schema"'],
  ])('is refused at start in %o', (settings, text) => {
    expect(() => fifoHandler({ ...settings, handle } as never)).toThrow(text);
  });
});

describe('the batch of an EventBridge pipe', () => {
  it.each([
    ['a queue', fifoHandler({ parse: String, handle })],
    ['Kinesis', streamHandler({ source: 'kinesis', parse: String, handle })],
    ['Kafka', streamHandler({ source: 'kafka', parse: String, handle })],
  ])('is refused by the handler for %s, with the way out', async (_, handler) => {
    await expect(handler([sqsRecord('A1')] as never, contextWithoutDeadline)).rejects.toThrow(
      'Invoke the function with a Lambda event source mapping',
    );
  });
});
