import { expect, expectTypeOf, it } from 'vitest';
import * as z from 'zod';
import { defineConsumer, defineJob, permanent, type SqsHandler } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { subscribeHandler } from '../../support/consumers.ts';
import {
  contextWithoutDeadline,
  failedIds,
  QueueBackend,
  sqsRecord,
} from '../../support/sqs-events.ts';

/** Returns the published events of jobs with these inputs. The job with the input 0 fails. */
async function publishEvents(inputs: readonly number[]): Promise<readonly string[]> {
  const job = defineJob({
    name: 'count',
    input: z.number(),
    run: async ({ input }) => (input === 0 ? Promise.reject(permanent('zero', 'no')) : input),
  });
  const bodies: string[] = [];
  const collect =
    (): SqsHandler =>
    async ({ Records }) => {
      bodies.push(...Records.map(({ body }) => body));
      return { batchItemFailures: [] };
    };
  await using local = await startLocal({
    jobs: [job],
    consumers: [subscribeHandler('collect', collect)],
  });
  for (const input of inputs) {
    await local.jobs.submit(job, { key: String(input), input });
    await local.runUntilIdle();
  }
  return bodies;
}

it('passes the events of a group to handleBatch, without duplicates and other types', async () => {
  const bodies = await publishEvents([1, 0, 2]);
  const backend = new QueueBackend();
  const calls: number[][] = [];
  const handler = createHandlerOn(
    defineConsumer({
      name: 'index',
      events: { 'count.succeeded': z.number() },
      async handleBatch(events) {
        expectTypeOf(events[0]?.data).toEqualTypeOf<number | undefined>();
        calls.push(events.map(({ data }) => data));
      },
    }),
    backend,
  );
  const Records = [...bodies, ...bodies].map((body, index) => sqsRecord(`A${index}`, { body }));

  expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual([]);

  expect(calls).toEqual([[1, 2]]);
  expect(backend.telemetry.filter(({ kind }) => kind === 'event-ignored')).toHaveLength(2);
  expect(backend.telemetry.filter(({ kind }) => kind === 'event-duplicate')).toHaveLength(2);
});
