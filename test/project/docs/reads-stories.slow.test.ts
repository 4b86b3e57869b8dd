// The stories of "Read and change a row", with the page's values. reads-guide and reads-advice add random faults.

import { describe, expect, it } from 'vitest';
import { type Job, seconds, type Table } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, fakeServer, loadExample } from './examples.ts';

const { wallets } = loadExample<{ wallets: Table }>('wallets.ts');
const ada = { ownerId: 'ada' };
const read = 'job.tables.get(wallets, key)';
const readInStep = `job.step('read', () => ${read})`;

/** Starts the job with this name on a wallet of 100. The partner quotes a rate of 2. */
async function startWallet(name: string, edits: readonly Edit[]) {
  const jobs = Object.values(loadExample<Record<string, Job>>(`${name}.ts`, { edits }));
  const job = jobs.find((each) => each.name === name) as Job;
  const requests = fakeServer(...['a', 'b'].map((id) => Response.json({ id, rate: 2 })));
  const local = await startLocal({ jobs });
  await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
  const submit = (key = 'a') => local.jobs.submit(job, { key, input: ada });

  async function finish() {
    await local.runUntilIdle();
    return {
      status: (await local.jobs.get(job, 'a'))?.status,
      balance: local.row('wallets', ada)?.['cents'],
      sent: requests.flatMap(({ body }) => JSON.parse(String(body)).cents ?? []),
    };
  }

  /** A payment of 50 arrives just before the job's first write of this kind. */
  async function runWithPayment(before: 'save' | 'complete') {
    local.faults.slow(before, seconds(2));
    await submit();
    await local.clock.advance(seconds(1));
    await local.tables.commit([{ update: wallets, key: ada, add: { cents: 50 } }]);
    return finish();
  }

  async function runWithCrash() {
    local.faults.crash({ at: 'save', when: 'after' });
    await submit();
    return finish();
  }

  return { ...local, job, submit, finish, runWithPayment, runWithCrash };
}

describe('a payout of the whole wallet', () => {
  const putBack: Edit = [
    /\{ update: .*-cents.*/,
    '{ put: wallets, item: { ...wallet, cents: 0 } }',
  ];

  it.each([
    ['keeps a payment that arrives meanwhile', [], 50],
    ['against the advice: loses that payment if it puts the saved row back', [putBack], 0],
  ])('%s', async (_, edits, balance) => {
    await using wallet = await startWallet('pay-out-all', edits);

    expect(await wallet.runWithPayment('save')).toEqual({
      status: 'succeeded',
      balance,
      sent: [100],
    });
  });

  it('against the advice: transfers nothing after a crash if it reads outside a step', async () => {
    await using wallet = await startWallet('pay-out-all', [[readInStep, read]]);

    expect(await wallet.runWithCrash()).toEqual({ status: 'succeeded', balance: 0, sent: [] });
  });

  it('against the advice: transfers 200 if two jobs only check before they act', async () => {
    await using wallet = await startWallet('pay-out-all', [
      [/group: .*/, ''],
      ['update: wallets, key, add: { cents: -cents }', 'check: wallets, key'],
      ['paidOut: cents', 'cents: -cents'],
    ]);
    wallet.faults.slow('complete', seconds(2));

    await Promise.all([wallet.submit('a'), wallet.submit('b')]);

    expect(await wallet.finish()).toMatchObject({ sent: [100, 100] });
  });
});

describe('a conversion beside a payment', () => {
  const computeInStep: Edit = [/Math\.round[^;]+/, "await job.step('compute', () => $&)"];

  it.each<[string, Edit[], string, number]>([
    ['converts the payment too', [], 'succeeded', 300],
    ['against the advice: loses it without `when`', [[/when: .*/, '}]']], 'succeeded', 200],
    ['against the advice: loses it if a step computes', [computeInStep], 'succeeded', 200],
    ['against the advice: fails if a step reads', [[read, readInStep]], 'failed', 150],
  ])('%s', async (_, edits, status, balance) => {
    await using wallet = await startWallet('revalue', edits);

    expect(await wallet.runWithPayment('complete')).toMatchObject({ status, balance });
  });
});

describe('interest', () => {
  const inOneJob: Edit = [
    /return job\.complete[^;]+/,
    `await job.commit('store', [{ update: wallets, key, set: { cents }, when: unchanged }]);
     await job.step('send', (step) => post('balances', { cents }, step))`,
  ];

  it('is stored and sent once, and includes a payment that arrives after the read', async () => {
    await using wallet = await startWallet('add-interest', []);

    expect(await wallet.runWithPayment('complete')).toMatchObject({ balance: 165, sent: [165] });
  });

  it('against the advice: one job sends more than it has stored before a crash', async () => {
    await using wallet = await startWallet('add-interest', [inOneJob]);

    expect(await wallet.runWithCrash()).toMatchObject({ balance: 110, sent: [121] });
  });

  it('against the advice: one job that reads in a step fails, even after a retry', async () => {
    await using wallet = await startWallet('add-interest', [inOneJob, [read, readInStep]]);
    const failed = { status: 'failed', balance: 150, sent: [] };
    expect(await wallet.runWithPayment('save')).toEqual(failed);

    await wallet.jobs.retry(wallet.job, 'a');

    expect(await wallet.finish()).toEqual(failed);
  });
});

describe('two copies of a contact', () => {
  const input = { id: 'ada' };
  const paris = { ...input, city: 'Paris', phone: '123' };
  const rome = { ...input, city: 'Rome' };
  const fetchInStep: Edit = [
    /(const response = .*)(const \{ city, phone \} =)([^;]+)/s,
    "$2 await job.step('fetch', async () => { $1 return $3; })",
  ];

  function loadCopy(edits: readonly Edit[]) {
    fakeServer(...[paris, rome, rome].map((contact) => Response.json(contact)));
    return loadExample<{ copyContact: Job }>('copy-contact.ts', { edits }).copyContact;
  }

  it.each<[string, Edit[], object]>([
    ['keep the newer one if the first is slow', [], rome],
    ['against the advice: keep the older one without a group', [[/group: .*/, '']], paris],
    [
      'against the advice: keep a deleted phone without `remove`',
      [[', remove }', '}']],
      { ...paris, ...rome },
    ],
  ])('%s', async (_, edits, row) => {
    const copy = loadCopy(edits);
    await using local = await startLocal({ jobs: [copy] });
    local.faults.slow('complete', seconds(2));

    await local.jobs.submit(copy, { key: 'a', input });
    await local.clock.advance(seconds(1));
    await local.jobs.submit(copy, { key: 'b', input });
    await local.runUntilIdle();

    expect(local.row('contacts', input)).toEqual(row);
  });

  it.each([
    ['keep the newer one if the first is retried', [], rome],
    ['against the advice: keep the older one if a step fetches', [fetchInStep], paris],
  ])('%s', async (_, edits, row) => {
    const bug =
      "if (job.key === 'a' && job.generation === 1) throw require('lanekeeper').permanent('bug', 'a bug');";
    const copy = loadCopy([...edits, ['const remove', `${bug} $&`]]);
    await using local = await startLocal({ jobs: [copy] });
    for (const key of ['a', 'b']) await local.jobs.submit(copy, { key, input });
    await local.runUntilIdle();

    await local.jobs.retry(copy, 'a');
    await local.runUntilIdle();

    expect(local.row('contacts', input)).toEqual(row);
  });
});
