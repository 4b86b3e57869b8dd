import { text } from 'node:stream/consumers';
import { days, defineJob, hours, permanent } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  bug,
  createShop,
  listFiles,
  plainText,
  startParent,
  submitOrder,
} from '../support/orders.ts';

describe('a cancelled child', () => {
  /** Sends four invoices, of which an operator cancels the third while it sleeps. */
  async function cancelInvoice({ hasFinally = false, hasKeys = false } = {}) {
    const sent: string[] = [];
    const invoice = defineJob({
      name: 'invoice',
      input: z.number(),
      retention: days(5),
      async run(job) {
        const page = await job.step('render', () => String(job.input).repeat(5_000));
        const file = await job.step('print', () => job.writeFile('invoice.txt', page, plainText));
        if (job.input === 3) await job.sleep('slow', hours(1));
        await job.step('send', () => void sent.push(page.slice(0, 1)));
        return job.complete({ file });
      },
    });
    const requests = [1, 2, 3, 4].map((input) => ({
      input,
      ...(hasKeys && { key: `may-${input}` }),
    }));
    const billing = defineJob({
      name: 'billing',
      input: z.null(),
      uses: [invoice],
      async run(job) {
        try {
          await job.all('invoices', invoice, requests);
        } finally {
          if (hasFinally) await job.step('unlock', () => {});
        }
      },
    });
    const local = await startLocal({ jobs: [invoice, billing] });
    await local.jobs.submit(billing, { key: 'may', input: null });
    await local.runUntilIdle();
    const [{ key = '' } = {}] = await local.jobs.list(invoice, { status: 'waiting' }).toArray();
    await local.jobs.cancel(invoice, key);
    await local.runUntilIdle();
    return Object.assign(local, { invoice, billing, key, sent });
  }

  it.each([
    { hasFinally: false, hasKeys: false },
    { hasFinally: false, hasKeys: true },
    { hasFinally: true, hasKeys: false },
  ])(
    'is retried with force and then its parent, and each invoice is sent once: %j',
    async (options) => {
      await using local = await cancelInvoice(options);
      const { invoice, billing, key } = local;
      await expect(local.jobs.retry(invoice, key)).rejects.toMatchObject({
        code: 'job-ended',
        message: expect.stringContaining('force: true'),
      });

      await local.jobs.retry(invoice, key, { force: true });
      await local.clock.advance(hours(2));
      if (options.hasFinally)
        await expect(local.jobs.retry(billing, 'may')).rejects.toMatchObject({
          code: 'retry-needs-step',
        });
      await local.jobs.retry(billing, 'may', options.hasFinally ? { from: 'invoices' } : {});
      await local.runUntilIdle();

      expect(await local.jobs.get(billing, 'may')).toMatchObject({ status: 'succeeded' });
      expect(local.sent.toSorted()).toEqual(['1', '2', '3', '4']);
    },
  );

  it('still has the file and the large value of its steps more than a day later', async () => {
    await using local = await cancelInvoice();
    await local.clock.advance(hours(26));

    await local.jobs.retry(local.invoice, local.key, { force: true });
    await local.runUntilIdle();

    const view = await local.jobs.get(local.invoice, local.key);
    const file = view?.status === 'succeeded' ? view.file : undefined;
    expect(file && (await text(file.open()))).toBe('3'.repeat(5_000));
  });

  it('loses its files when its retention is over', async () => {
    await using local = await cancelInvoice();
    await local.jobs.cancel(local.billing, 'may');

    await local.clock.advance(days(6));

    expect(await listFiles(local)).toEqual([]);
  });

  it('that never ran still waits for its start time, and then begins with the current code', async () => {
    const child = defineJob({
      name: 'child',
      input: z.null(),
      codeVersion: 2,
      run: async (job) => job.codeVersion,
    });
    await using local = await startParent(child, (startAt) => ({ key: 'c', input: null, startAt }));
    await local.jobs.cancel(child, 'c');

    expect(await local.jobs.retry(child, 'c', { force: true })).toMatchObject({ reason: 'time' });
    await local.clock.advance(hours(2));
    expect(await local.jobs.get(child, 'c')).toMatchObject({ output: 2 });
  });

  it('keeps its own children beyond their retention, because its retry reads them', async () => {
    const leaf = defineJob({
      name: 'leaf',
      input: z.null(),
      retention: days(1),
      run: async () => 'leaf',
    });
    const child = defineJob({
      name: 'child',
      input: z.null(),
      uses: [leaf],
      async run(job) {
        const leaves = await job.all('leaves', leaf, [{ input: null }]);
        await job.sleep('pause', hours(1));
        return (await leaves.results().toArray()).length;
      },
    });
    await using local = await startParent(child, () => ({ key: 'c', input: null }), leaf);
    await local.jobs.cancel(child, 'c');
    await local.clock.advance(hours(26));

    await local.jobs.retry(child, 'c', { force: true });
    await local.runUntilIdle();

    expect(await local.jobs.get(child, 'c')).toMatchObject({ output: 1 });
  });
});

describe('the cancel of a failed job', () => {
  const group = { key: () => 'g', onFailure: 'block' } as const;

  it('publishes both events with the reason, lets the group go on, and is final', async () => {
    const shop = createShop();
    await using local = await submitOrder(shop.run, { group });
    await local.jobs.submit(local.order, { key: 'b', input: '' });

    await local.jobs.cancel(local.order, 'a', { reason: 'paid by hand' });
    await local.runUntilIdle();

    expect(local.events(local.order)).toMatchObject([
      { type: 'order.failed', sequence: 1 },
      { type: 'order.cancelled', sequence: 2, data: { reason: 'paid by hand' } },
      { type: 'order.succeeded' },
    ]);
    expect(await local.jobs.list(local.order, { status: 'failed' }).toArray()).toEqual([]);
    for (const options of [{}, { force: true }, { from: 'charge', force: true }])
      await expect(local.retry(options)).rejects.toMatchObject({
        code: 'job-ended',
        message: expect.stringContaining('new key'),
      });
  });

  it('begins its retention anew', async () => {
    await using local = await submitOrder(createShop().run, { retention: days(2) });
    await local.clock.advance(hours(36));

    await local.jobs.cancel(local.order, 'a');

    await local.clock.advance(hours(36));
    expect(await local.read()).toMatchObject({ status: 'cancelled' });
  });

  it('has room for its event when the row is too full for another retry', async () => {
    await using local = await submitOrder(() =>
      Promise.reject(permanent('bug', 'x'.repeat(4_000))),
    );
    const retryUntilFull = async () => {
      for (;;) await local.jobs.retry(local.order, 'a').then(() => local.runUntilIdle());
    };
    await expect(retryUntilFull()).rejects.toMatchObject({ code: 'events-full' });

    await local.jobs.cancel(local.order, 'a', { reason: '\u0001'.repeat(4_096) });
    await local.runUntilIdle();

    expect(local.events(local.order).at(-1)).toMatchObject({ type: 'order.cancelled' });
  });

  it('neither wakes its parent nor changes its counts', async () => {
    const child = defineJob({
      name: 'child',
      input: z.boolean(),
      run: (job) => (job.input ? job.sleep('slow', hours(1)) : Promise.reject(bug())),
    });
    const parent = defineJob({
      name: 'parent',
      input: z.null(),
      uses: [child],
      async run(job) {
        const requests = [false, true].map((input) => ({ key: String(input), input }));
        const { failed, results } = await job.all('both', child, requests, { allowFailures: true });
        return { failed, statuses: (await results().toArray()).map(({ status }) => status) };
      },
    });
    await using local = await startLocal({ jobs: [parent, child] });
    await local.jobs.submit(parent, { key: 'p', input: null });
    await local.runUntilIdle();

    await local.jobs.cancel(child, 'false');
    await local.clock.advance(hours(2));

    expect(await local.jobs.get(parent, 'p')).toMatchObject({
      generation: 2,
      output: { failed: 1, statuses: ['cancelled', 'succeeded'] },
    });
  });

  it('cancels its failed child too', async () => {
    const child = defineJob({ name: 'child', input: z.null(), run: () => Promise.reject(bug()) });
    await using local = await startParent(child, () => ({ key: 'c', input: null }));

    await local.jobs.cancel(local.parent, 'p');
    await local.runUntilIdle();

    expect(local.events(child).map(({ type }) => type)).toEqual([
      'child.failed',
      'child.cancelled',
    ]);
    expect(local.events(local.parent).map(({ type }) => type)).toEqual([
      'parent.failed',
      'parent.cancelled',
    ]);
  });
});
