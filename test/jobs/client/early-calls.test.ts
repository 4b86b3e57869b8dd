import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const order = defineJob({
  name: 'order',
  input: z.null(),
  notifications: { paid: z.null() },
  run: async (job) => (await job.waitFor('paid', { timeout: days(1) })) !== undefined,
});
const paid = { name: 'paid', id: 'payment-1', data: null } as const;

describe('a notification for a job that does not exist yet', () => {
  const payments = defineQueue({
    name: 'payments',
    schema: z.string(),
    uses: [order],
    handle: ({ body }, { jobs }) => jobs.notify(order, body, paid),
  });
  const payment = defineJob({
    name: 'payment',
    input: z.string(),
    uses: [order],
    run: (job) => job.jobs.notify(order, job.input, paid),
  });

  it.each(['a message', 'a job'])('from %s reaches it 20 seconds later', async (sender) => {
    await using local = await startLocal({ jobs: [order, payment], queues: [payments] });

    if (sender === 'a job') await local.jobs.submit(payment, { key: 'p', input: 'a' });
    else await local.queue(payments).send('a', { group: 'a' });
    await local.clock.advance(seconds(20));
    await local.jobs.submit(order, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(order, 'a')).toMatchObject({ output: true });
    expect(local.queue(payments).deadLetters()).toEqual([]);
  });

  it('becomes a dead letter if the job never comes', async () => {
    await using local = await startLocal({ jobs: [order], queues: [payments] });

    await local.queue(payments).send('a', { group: 'a' });
    await local.runUntilIdle();

    expect(local.queue(payments).deadLetters()).toMatchObject([{ code: 'job-missing' }]);
  });
});

describe('a message that erases a running job', () => {
  async function erase({ cancels }: { readonly cancels: boolean }) {
    const report = defineJob({
      name: 'report',
      input: z.null(),
      timeout: minutes(10),
      async run({ signal }): Promise<void> {
        await local.clock.sleep(minutes(5), signal);
        signal.throwIfAborted();
      },
    });
    const erasures = defineQueue({
      name: 'erasures',
      schema: z.string(),
      uses: [report],
      async handle({ body }, { jobs }) {
        if (cancels) await jobs.cancel(report, body);
        await jobs.erase(report, body);
      },
    });
    await using local = await startLocal({ jobs: [report], queues: [erasures] });
    await local.jobs.submit(report, { key: 'a', input: null });
    await local.clock.advance(seconds(1));
    await local.queue(erasures).send('a', { group: 'a' });
    await local.runUntilIdle();
    const input = await local.jobs.readInput(report, 'a').catch(({ code }) => code);
    return { input, deadLetters: local.queue(erasures).deadLetters() };
  }

  it('waits for it to stop after a cancel', async () => {
    expect(await erase({ cancels: true })).toEqual({ input: 'job-erased', deadLetters: [] });
  });

  it('gives up if nobody has cancelled it', async () => {
    expect(await erase({ cancels: false })).toMatchObject({
      input: null,
      deadLetters: [{ code: 'job-unfinished' }],
    });
  });
});

describe('a consumer that erases a child at its event', () => {
  it('waits for a parent that succeeds 20 seconds later', async () => {
    const page = defineJob({ name: 'page', input: z.null(), async run() {} });
    const book = defineJob({
      name: 'book',
      input: z.null(),
      uses: [page],
      async run(job) {
        await job.call('page', page, { key: 'p', input: null });
        await job.sleep('binding', seconds(20));
      },
    });
    const tidy = defineConsumer({
      name: 'tidy',
      events: page,
      uses: [page, book],
      handle: (event, { jobs }) => jobs.erase(page, event.job),
    });
    await using local = await startLocal({ jobs: [page, book], consumers: [tidy] });

    await local.jobs.submit(book, { key: 'a', input: null });
    await local.clock.advance(minutes(10));

    expect(local.telemetry('message-failed')[0]?.failure.code).toBe('job-needed-by-parent');
    expect(await local.jobs.get(page, 'p')).toMatchObject({ status: 'erased' });
  });
});
