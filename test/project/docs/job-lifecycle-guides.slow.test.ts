import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  days,
  defineJob,
  defineQueue,
  type Job,
  minutes,
  permanent,
  seconds,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, fakeServer, hang, loadExample } from './examples.ts';
import { startPartner, startShop } from './repairs.ts';

describe('"Delete old jobs"', () => {
  const request = { key: 'order-1', input: { customerId: 'ada', cents: 1200 } };

  it.each<[string, Edit[], number[]]>([
    ['ignores a key that a redrive repeats after ten days', [], [1200]],
    [
      'against the advice: charges again with a retention of one day',
      [['days(36)', 'days(1)']],
      [1200, 1200],
    ],
  ])('%s', async (_, edits, charges) => {
    const { renewal } = loadExample<{ renewal: Job }>('renewal.ts', { edits });
    const partner = startPartner();
    let isFixed = false;
    const orders = defineQueue({
      name: 'orders',
      schema: z.null(),
      uses: [renewal],
      async handle(_message, { jobs }) {
        await jobs.submit(renewal, request);
        if (!isFixed) throw new TypeError('a bug');
      },
    });
    await using local = await startLocal({ jobs: [renewal], queues: [orders] });
    await local.queue(orders).send(null, { group: 'ada' });
    await local.clock.advance(days(10));

    isFixed = true;
    await local.queue(orders).redrive();
    await local.runUntilIdle();

    expect(partner.list('charges').map(({ cents }) => cents)).toEqual(charges);
  });

  it('erases a job, skips a missing or erased one, and keeps the key taken', async () => {
    const { renewal } = loadExample<{ renewal: Job }>('renewal.ts');
    startPartner();
    const { local } = startShop([renewal]);
    await local.jobs.submit(renewal, request);
    await local.runUntilIdle();

    for (const key of ['order-1', 'order-1', 'order-2']) await local.jobs.erase(renewal, key);

    const repeated = await local.jobs.submit(renewal, request);
    expect(repeated).toMatchObject({ status: 'erased', created: false });
  });

  it.each([
    ['continue', undefined],
    ['block', 'failed'],
  ] as const)(
    'keeps an expected failure only if it blocks its group: %s',
    async (onFailure, status) => {
      const payout = defineJob({
        name: 'payout',
        input: z.null(),
        group: { key: () => 'ada', onFailure },
        retention: days(1),
        run: () => Promise.reject(permanent('refused', 'the bank has refused it')),
      });
      const { jobs, clock } = startShop([payout]).local;
      await jobs.submit(payout, { key: 'a', input: null });

      await clock.advance(days(5));
      expect((await jobs.get(payout, 'a'))?.status).toBe(status);

      if (status === 'failed') await jobs.cancel(payout, 'a');
      await clock.advance(days(2));
      expect(await jobs.get(payout, 'a')).toBeUndefined();
    },
  );
});

describe('a second billing run', () => {
  const withKeys: Edit = ['({ input })', "({ input, key: '2026-01/' + input.customerId })"];
  const withSubmit: Edit = [
    /const \{ succeeded.*failed \};/s,
    "await job.submit('invoices', invoice, requests);",
  ];

  it.each<[string, Edit[], number, object]>([
    [
      'skips the invoice with job.submit and a key',
      [withKeys, withSubmit],
      1,
      { status: 'succeeded' },
    ],
    ['fails with job.all and a key', [withKeys], 1, { failure: { code: 'job-key-conflict' } }],
    ['against the advice: sends a second invoice without a key', [], 2, { status: 'succeeded' }],
  ])('%s', async (_, edits, invoices, outcome) => {
    const { invoice } = loadExample<{ invoice: Job }>('invoice.ts');
    const { billingRun } = loadExample<{ billingRun: Job }>('billing-run.ts', { edits });
    const partner = startPartner();
    const { local } = startShop([billingRun, invoice]);
    const input = { charges: [{ customerId: 'customer-7', cents: 100 }] };

    for (const key of ['first', 'second']) {
      await local.jobs.submit(billingRun, { key, input });
      await local.runUntilIdle();
    }

    expect(partner.list('invoices')).toHaveLength(invoices);
    expect(await local.jobs.get(billingRun, 'second')).toMatchObject(outcome);
  });
});

describe('"Report progress"', () => {
  it('shows how many contacts are done while the job runs', async () => {
    const { importContacts } = loadExample<{ importContacts: Job }>('import-contacts.ts');
    const { local } = startShop([importContacts]);
    const slowReply = hang(() => local);
    fakeServer(Response.json({ id: 'ada' }), slowReply);
    const input = [{ email: 'ada@example.com' }, { email: 'bob@example.com' }];

    await local.jobs.submit(importContacts, { key: 'a', input });
    await local.clock.advance(seconds(5));

    const job = await local.jobs.get(importContacts, 'a');
    expect(job).toMatchObject({ status: 'running', progress: { done: 1, total: 2 } });
  });
});

describe('"Read, notify or cancel another job"', () => {
  function startTrials(...edits: Edit[]) {
    const { trial } = loadExample<{ trial: Job }>('trial.ts');
    const packages = { './trial.ts': { trial } };
    const { endTrial } = loadExample<{ endTrial: Job }>('end-trial.ts', { edits, packages });
    startPartner();
    const { jobs, clock } = startShop([trial, endTrial]).local;
    return {
      clock,
      begin: () => jobs.submit(trial, { key: 'ada', input: { customerId: 'ada' } }),
      end: () => jobs.submit(endTrial, { key: 'ada', input: { trialKey: 'ada' } }),
      read: async () => ({
        trial: await jobs.get(trial, 'ada'),
        end: await jobs.get(endTrial, 'ada'),
      }),
    };
  }

  it.each([
    [1, 'cancelled'],
    [15, 'succeeded'],
  ])('on day %i leaves the trial %s', async (day, status) => {
    const { clock, begin, end, read } = startTrials();
    await begin();
    await clock.advance(days(day));

    await end();
    await clock.advance(minutes(1));

    expect(await read()).toMatchObject({ trial: { status }, end: { status: 'succeeded' } });
  });

  it.each<[string, Edit[], string]>([
    ['leaves a later trial alone', [], 'waiting'],
    [
      'against the advice: cancels a later trial if the catch is around the step',
      [[/if \(!isFailure.*\s+}\s+}\)/, 'throw error; } }).catch(() => {})']],
      'cancelled',
    ],
  ])('%s', async (_, edits, status) => {
    const { clock, begin, end, read } = startTrials(...edits);
    await end();
    await clock.advance(seconds(2));

    await begin();
    await clock.advance(minutes(1));

    expect(await read()).toMatchObject({ trial: { status }, end: { status: 'succeeded' } });
  });
});
