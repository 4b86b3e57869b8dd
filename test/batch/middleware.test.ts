import middy7 from '@middy/core';
import middy6 from 'middy-6';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { fifoHandler, type SqsHandler, streamHandler } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  contextWithoutDeadline,
  failedIds,
  QueueBackend,
  sqsRecord,
} from '../support/sqs-events.ts';
import { dynamodbEvent, kafkaEvent, kafkaRecord, kinesisRecord } from './streams/events.ts';

describe.each([
  [6, middy6 as unknown as typeof middy7],
  [7, middy7],
])('a fifoHandler in middy %d', (_, middy) => {
  it.each(['lambda', 'container'] as const)(
    'in a %s repeats only the failed message, and reports it to local.telemetry',
    async (runOn) => {
      const runs: string[] = [];
      const ship = fifoHandler({
        schema: z.string(),
        async handle({ body, attempt }, { lambdaContext }) {
          runs.push(`${body} for ${Reflect.get(lambdaContext, 'tenant')}`);
          if (body === 'a2' && attempt === 1) throw new Error('not yet');
        },
      });
      const handler: SqsHandler = middy(ship).before(({ context }) => {
        Object.assign(context, { tenant: 'shop' });
      });
      await using local = await startLocal({ handlers: { 'orders.fifo': handler }, runOn });

      for (const id of ['a1', 'a2', 'a3'])
        await local.queue('orders.fifo').send(id, { group: 'a' });
      await local.runUntilIdle();

      expect(runs).toEqual(['a1', 'a2', 'a2', 'a3'].map((id) => `${id} for shop`));
      expect(local.telemetry('message-failed')).toMatchObject([{ groupId: 'a', attempt: 1 }]);
    },
  );
});

describe('behind middleware that parses bodies', () => {
  const parsed = { cents: 85 } as never;
  const failure = (code: string) => ({ code, message: expect.stringContaining('Remove') });

  it('a message stays in its queue, and its error says to remove the middleware', async () => {
    const backend = new QueueBackend();
    const Records = [{ ...sqsRecord('A1'), body: parsed }, sqsRecord('B1')];
    const settings = { parse: String, observe: backend.observe, async handle() {} };

    for (const handler of [fifoHandler(settings), createQueueHandler(settings, backend)])
      expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual(['A1']);

    expect(backend.telemetry.filter(({ kind }) => kind === 'message-failed')).toMatchObject(
      Array(2).fill({ failure: failure('body-not-text') }),
    );
  });

  const kinesis = kinesisRecord('A1', 1, '');
  const withData = (data: string) => ({
    Records: [{ ...kinesis, kinesis: { ...kinesis.kinesis, data } }],
  });
  const [change] = dynamodbEvent('A1').Records;

  it.each([
    ['kinesis', withData(parsed)],
    ['kinesis', withData('plain text')],
    ['kafka', kafkaEvent({ ...kafkaRecord(['t', 0, 0], { key: 'a', value: '' }), value: parsed })],
    [
      'dynamodb',
      { Records: [{ ...change, dynamodb: { ...change?.dynamodb, Keys: { id: 'a' } } }] },
    ],
  ] as const)('a %s record fails with an error that names the cause', async (source, event) => {
    const { observe, telemetry } = new QueueBackend();
    const handler = streamHandler({ source, schema: z.unknown(), observe, async handle() {} });

    await handler(event as never, contextWithoutDeadline);

    expect(telemetry).toMatchObject([{ failure: failure('record-decoded') }]);
  });
});
