// The first two jobs of "Read and change a row", as the page has them, and edited to break each of its rules.

import { describe, expect, it, vi } from 'vitest';
import { days, type Job, type Queue, seconds, type Table } from '../../../lib/index.ts';
import { type LocalEnvironment, simulate, startLocal } from '../../../lib/local/index.ts';
import { type Edit, fakeServer, loadExample } from './examples.ts';

const { wallets } = loadExample<{ wallets: Table }>('wallets.ts');
const { payments } = loadExample<{ payments: Queue }>('payments.ts');
const ada = { ownerId: 'ada' };
const read = 'job.tables.get(wallets, key)';
const readInStep = `job.step('read', () => ${read})`;

const loadJob = (file: string, edits: readonly Edit[] = []): Job =>
  Object.values(loadExample<object>(file, { edits }))[0];

const pay = (local: LocalEnvironment, eventId: string, cents: number) =>
  local.queue(payments).send({ eventId, accountId: 'ada', cents }, { group: 'ada' });

interface Ending {
  readonly balance: number;
  /** The sum that the partner has transferred, once for each idempotency key. */
  readonly transferred: number;
  /** For each job, the code of its failure, or else its status. */
  readonly outcomes: readonly unknown[];
}

/** Submits two jobs at once for a wallet of 100, while five payments of 1 arrive. The partner quotes a rate of 10. */
async function simulateTwo(job: Job, check: (ending: Ending) => void) {
  const transfers = new Map<string | null, number>();
  using fetch = vi.spyOn(globalThis, 'fetch');
  return await simulate({
    jobs: [job],
    queues: [payments],
    seeds: 100,
    async scenario(local) {
      transfers.clear();
      fetch.mockImplementation(async (_, { headers, body } = {}) => {
        const key = new Headers(headers).get('idempotency-key');
        if (!transfers.has(key)) transfers.set(key, JSON.parse(String(body)).cents ?? 0);
        await local.clock.sleep(seconds(2));
        return Response.json({ id: key, rate: 10 });
      });
      await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
      await Promise.all(['a', 'b'].map((key) => local.jobs.submit(job, { key, input: ada })));
      for (const eventId of 'vwxyz') {
        await pay(local, eventId, 1);
        await local.clock.advance(seconds(1));
      }
    },
    async check(local) {
      const jobs = await Promise.all(['a', 'b'].map((key) => local.jobs.get(job, key)));
      check({
        balance: Number(local.row('wallets', ada)?.['cents']),
        transferred: sum([...transfers.values()]),
        outcomes: jobs.map((each) =>
          each?.status === 'failed' ? each.failure.code : each?.status,
        ),
      });
    },
  });
}

const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
const failedFor = (reason: string) => ({ kind: 'failed', reason: expect.stringContaining(reason) });

describe('two payouts of a whole wallet, beside payments', () => {
  const withoutGroup: Edit = [/group: .*/, ''];

  function checkMoney({ balance, transferred }: Ending) {
    expect(balance, 'overdrawn').toBeGreaterThanOrEqual(0);
    expect(balance + transferred, 'wrong total').toBe(105);
    expect(transferred).toBeGreaterThanOrEqual(100);
  }

  it('both succeed, and keep every cent', async () => {
    const result = await simulateTwo(loadJob('pay-out-all.ts'), (ending) => {
      checkMoney(ending);
      expect(ending.outcomes).toEqual(['succeeded', 'succeeded']);
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it('keep every cent without their group too, but one can fail its condition', async () => {
    const outcomes: unknown[] = [];

    const result = await simulateTwo(loadJob('pay-out-all.ts', [withoutGroup]), (ending) => {
      checkMoney(ending);
      outcomes.push(...ending.outcomes);
    });

    expect(result).toMatchObject({ kind: 'passed' });
    expect(new Set(outcomes)).toEqual(new Set(['succeeded', 'condition-failed']));
  });

  it.each<[string, string, Edit[]]>([
    ['read outside a step', 'wrong total', [[readInStep, read]]],
    [
      'read outside a step, and write the balance back with a `when` in job.complete',
      'wrong total',
      [
        [readInStep, read],
        [/await job\.commit[^;]+/, ''],
        ['add: { paidOut: cents }', 'set: { cents: 0 }, when: { cents: { eq: cents } }'],
      ],
    ],
    [
      'put the saved row back',
      'wrong total',
      [[/\{ update: .*-cents.*/, '{ put: wallets, item: { ...wallet, cents: 0 } }']],
    ],
    ['have no group, and commit without `when`', 'overdrawn', [withoutGroup, [/when: .*/, '}']]],
    [
      'have no group, and only check before they act',
      'overdrawn',
      [
        withoutGroup,
        ['update: wallets, key, add: { cents: -cents }', 'check: wallets, key'],
        ['paidOut: cents', 'cents: -cents'],
      ],
    ],
  ])('lose money if they %s', async (_, reason, edits) => {
    const result = await simulateTwo(loadJob('pay-out-all.ts', edits), checkMoney);

    expect(result).toMatchObject(failedFor(reason));
  });
});

describe('two revaluations, beside payments', () => {
  /** The 100 become 10,000. A payment becomes 1, 10 or 100, so the digits of the rest count the payments. */
  function checkBalance({ balance, outcomes }: Ending) {
    expect(outcomes, 'unfinished').toEqual(['succeeded', 'succeeded']);
    expect(sum([...String(balance - 10_000)].map(Number)), 'lost a change').toBe(5);
  }

  it('both count, and keep every payment', async () => {
    expect(await simulateTwo(loadJob('revalue.ts'), checkBalance)).toMatchObject({
      kind: 'passed',
    });
  });

  it.each<[string, string, Edit]>([
    ['lose a change without `when`', 'lost a change', [/when: .*/, '}]']],
    [
      'lose a change if they compute in a step',
      'lost a change',
      [/Math\.round[^;]+/, "await job.step('compute', () => $&)"],
    ],
    ['can fail if they check a saved read', 'unfinished', [read, readInStep]],
  ])('%s', async (_, reason, edit) => {
    const result = await simulateTwo(loadJob('revalue.ts', [edit]), checkBalance);

    expect(result).toMatchObject(failedFor(reason));
  });
});

it('a payout whose transfer was refused pays what it has withdrawn after a plain retry', async () => {
  const job = loadJob('pay-out-all.ts');
  const requests = fakeServer(422, Response.json({ id: 't-1' }));
  await using local = await startLocal({ jobs: [job], queues: [payments] });
  await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
  await local.jobs.submit(job, { key: 'a', input: ada });
  await local.clock.advance(days(3));

  await pay(local, 'e-1', 30);
  await local.jobs.retry(job, 'a');
  await local.runUntilIdle();

  expect(requests[1]?.body).toBe(JSON.stringify({ ...ada, cents: 100 }));
  expect(local.row('wallets', ada)).toEqual({ ...ada, cents: 30, paidOut: 100 });
});

const quote = () => Response.json({ id: 'q-1', rate: 10 });

it.each(['pay-out-all.ts', 'revalue.ts'])(
  '%s succeeds without a wallet, and creates none',
  async (file) => {
    const job = loadJob(file);
    fakeServer(quote());
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, { key: 'a', input: ada });
    await local.runUntilIdle();

    expect(await local.jobs.get(job, 'a')).toMatchObject({ status: 'succeeded' });
    expect(local.row('wallets', ada)).toBeUndefined();
  },
);

describe('the condition for a default that was never stored', () => {
  const job = loadJob('revalue.ts', [
    ['const Quote', "import { matchPaidOut } from './match-paid-out.ts'; const Quote"],
    [/set: .*/, 'set: { cents: 0, paidOut: wallet.paidOut + 10 }, when: matchPaidOut(wallet) }]'],
  ]);

  /** Starts the jobs on a wallet that a payment has created. They have read it, but not yet written. */
  async function startJobs(...keys: readonly string[]) {
    fakeServer(...keys.map(quote));
    const local = await startLocal({ jobs: [job], queues: [payments] });
    await pay(local, 'e-1', 20);
    await local.runUntilIdle();
    local.faults.slow('complete', seconds(2));
    for (const key of keys) await local.jobs.submit(job, { key, input: ada });
    await local.clock.advance(seconds(1));
    return local;
  }

  it('lets two jobs replace it in turn', async () => {
    await using local = await startJobs('a', 'b');

    await local.runUntilIdle();

    expect(local.telemetry('attempt-failed')).toHaveLength(1);
    expect(local.row('wallets', ada)).toEqual({ ...ada, cents: 0, paidOut: 20 });
  });

  it('against the advice: fails if it only compares with the default', async () => {
    await using local = await startJobs();

    const commit = local.tables.commit([
      { check: wallets, key: ada, when: { paidOut: { eq: 0 } } },
    ]);

    await expect(commit).rejects.toMatchObject({ code: 'item-invalid' });
  });

  it("doesn't bring back a deleted wallet", async () => {
    await using local = await startJobs('a');

    await local.tables.commit([{ delete: wallets, key: ada }]);
    await local.runUntilIdle();

    expect(local.telemetry('attempt-failed')).toHaveLength(1);
    expect(local.row('wallets', ada)).toBeUndefined();
  });
});
