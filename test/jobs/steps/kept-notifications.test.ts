import { days, defineConsumer, defineJob, hours, minutes } from 'lanekeeper';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';

/** A bug fails an order before its wait. The consumer is that of the guide, whose refunds have an idempotency key. */
async function failPaidOrder(paid: string) {
  const effects = new Set<string>();
  const order = defineJob({
    name: 'order',
    input: z.null(),
    notifications: { payment: z.string() },
    retention: days(1),
    retry: { maxAttempts: 1 },
    async run(job) {
      await job.sleep('reserve', minutes(1));
      if (job.generation < 3) throw new TypeError('a bug');
      const payment = await job.waitFor('payment', { timeout: hours(1) });
      effects.add(`used ${payment?.id}`);
    },
  });
  const refunds = defineConsumer({
    name: 'refunds',
    events: order,
    uses: [order],
    async handle({ job }, { jobs }) {
      // It is slow, so an erasure comes first.
      await clock.sleep(minutes(0.1));
      const view = await jobs.get(order, job.key);
      if (view?.ended) for (const { id } of view.unread) effects.add(`refunded ${id}`);
    },
  });
  const local = await startLocal({ jobs: [order], consumers: [refunds] });
  const clock: LocalEnvironment['clock'] = local.clock;
  const { id } = await local.jobs.submit(order, { key: 'a', input: null });
  if (paid === 'after') await clock.advance(minutes(5));
  await local.jobs.notify(order, 'a', { name: 'payment', id: 'p', data: 'ada@example.com' });
  await clock.advance(minutes(5));
  expect(await local.jobs.get(order, 'a')).toMatchObject({ status: 'failed' });
  return Object.assign(local, { order, id, listEffects: () => [...effects] });
}

describe.each(['before', 'after'])('a payment that arrives %s a bug fails its job', (paid) => {
  it.each([{}, { from: 'reserve' }])(
    'is used by a retry with %j, and not refunded',
    async (settings) => {
      await using local = await failPaidOrder(paid);

      await local.jobs.retry(local.order, 'a', settings);
      await local.clock.advance(minutes(5));

      expect(local.listEffects()).toEqual(['used p']);
    },
  );

  it('is refunded if the job is cancelled', async () => {
    await using local = await failPaidOrder(paid);

    await local.jobs.cancel(local.order, 'a');
    await local.clock.advance(minutes(5));

    expect(local.listEffects()).toEqual(['refunded p']);
  });

  it('is refunded if the job is erased, and its data is gone', async () => {
    await using local = await failPaidOrder(paid);

    await eraseJob(local.backend, local.id, { reason: 'requested' });
    await local.clock.advance(minutes(5));

    expect(local.listEffects()).toEqual(['refunded p']);
    expect(JSON.stringify(local.row('jobs', jobRowKey(local.id)))).not.toContain('ada@');
  });

  it('is kept beyond the retention, which begins when the job is cancelled', async () => {
    await using local = await failPaidOrder(paid);
    await local.clock.advance(days(5));
    expect(local.listEffects()).toEqual([]);

    await local.jobs.cancel(local.order, 'a');
    await local.clock.advance(hours(23));
    expect(await local.jobs.get(local.order, 'a')).toMatchObject({ status: 'cancelled' });
    await local.clock.advance(days(4));

    expect(local.listEffects()).toEqual(['refunded p']);
    expect(await local.jobs.get(local.order, 'a')).toBeUndefined();
  });
});
