import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  type Attempt,
  defineJob,
  hours,
  isFailure,
  minutes,
  permanent,
  seconds,
} from '../../../lib/index.ts';
import { type Faults, type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { accounts, ada, readAccount, setBalance, withdrawal } from './helpers.ts';

type Run = (job: Attempt<null, typeof accounts>) => Promise<string>;

const request = { key: 'a', input: null };

/** Submits a job that runs this code. */
async function start(run: Run, balance: number, injectFaults = (_: Faults): void => {}) {
  const job = defineJob({ name: 'pay', input: z.null(), uses: [accounts], run });
  const local = await startLocal({ jobs: [job] });
  await setBalance(local, balance);
  injectFaults(local.faults);
  await local.jobs.submit(job, request);
  async function finish() {
    await local.runUntilIdle();
    return { job: await local.jobs.get(job, 'a'), account: await readAccount(local) };
  }
  return Object.assign(local, { job, finish });
}

const withdraw: Run = async (job) => {
  try {
    await job.commit('withdraw', [withdrawal]);
    return 'paid';
  } catch (error) {
    if (!isFailure(error, 'condition-failed')) throw error;
    return 'refused';
  }
};

const paidOnce = (balance: number) => ({
  job: { status: 'succeeded', output: 'paid' },
  account: { balance, withdrawals: 1 },
});

const faults: Record<string, (faults: Faults) => void> = {
  'a crash before it': (faults) => faults.crash({ at: 'save', when: 'before' }),
  'a crash after it': (faults) => faults.crash({ at: 'save', when: 'after' }),
  'a crash before the job ends': (faults) => faults.crash({ at: 'complete', when: 'before' }),
  'a lost response': (faults) => faults.loseResponse('save'),
  'the loss of all responses': (faults) => {
    for (let sends = 0; sends < 12; sends++) faults.loseResponse('save');
  },
  'a request that arrives late': (faults) => faults.arriveLate('save', seconds(30)),
  'a conflict': (faults) => faults.conflict('save'),
  'a transaction that is half visible': (faults) => faults.splitTransaction('save', seconds(3)),
};

describe('job.commit', () => {
  // With 100, a second send would fail by the user's own condition. With 500, only the step stops it.
  describe.each([100, 500])('on a balance of %i', (balance) => {
    it.each(Object.entries(faults))('takes effect once after %s', async (_, inject) => {
      await using local = await start(withdraw, balance, inject);

      expect(await local.finish()).toMatchObject(paidOnce(balance - 100));
      expect(local.triggeredFaults()).not.toEqual([]);
    });
  });

  it('takes effect once if its request arrives again while the attempt goes on', async () => {
    const run: Run = async (job) => {
      const result = await withdraw(job);
      await job.sleep('pause', seconds(5));
      return result;
    };
    await using local = await start(run, 500, (faults) => faults.arriveTwice('save', seconds(2)));

    expect(await local.finish()).toMatchObject(paidOnce(400));
  });

  it('commits nothing for a worker that has lost its job', async () => {
    let thaw = () => {};
    await using local = await start(withdraw, 500, (faults) => {
      ({ thaw } = faults.freeze({ at: 'save', when: 'before' }));
    });
    await local.clock.advance(minutes(30));
    expect(await readAccount(local)).toMatchObject({ withdrawals: 1 });
    thaw();

    expect(await local.finish()).toMatchObject(paidOnce(400));
  });

  it('never commits after it has thrown condition-failed', async () => {
    const run: Run = async (job) => {
      const result = await withdraw(job);
      await job.sleep('pause', seconds(9));
      return result;
    };
    await using local = await start(run, 0, (faults) => faults.arriveLate('save', seconds(6)));
    await local.clock.advance(seconds(4));
    await setBalance(local, 100);

    expect(await local.finish()).toMatchObject({
      job: { output: 'refused' },
      account: { balance: 100, withdrawals: 0 },
    });
  });

  it('commits all writes or none, and names the one that was refused', async () => {
    await using local = await start(async (job) => {
      await job.commit('move', [{ put: accounts, item: { id: 'bob', balance: 100 } }, withdrawal]);
      return 'paid';
    }, 0);

    expect((await local.finish()).job).toMatchObject({
      status: 'failed',
      failure: { code: 'condition-failed', facts: { index: 1, table: 'accounts' } },
    });
    expect(await local.tables.get(accounts, { id: 'bob' })).toBeUndefined();
  });

  it('accepts an empty list', async () => {
    await using local = await start((job) => job.commit('none', []).then(() => withdraw(job)), 100);

    expect(await local.finish()).toMatchObject(paidOnce(0));
  });

  it('commits its writes as they were at the call', async () => {
    await using local = await start(async (job) => {
      const add = { balance: -100, withdrawals: 1 };
      const writes = [{ update: accounts, key: ada, add }];
      const commit = job.commit('withdraw', writes);
      add.balance = 0;
      writes.length = 0;
      return commit.then(() => 'paid');
    }, 100);

    expect(await local.finish()).toMatchObject(paidOnce(0));
  });

  it('runs beside other commits and steps', async () => {
    await using local = await start(async (job) => {
      const names = ['a', 'b', 'c', 'd', 'e', 'f'];
      await Promise.all(
        names.flatMap((name) => [job.commit(name, [withdrawal]), job.step(`${name}!`, () => {})]),
      );
      await job.sleep('pause', minutes(1));
      return 'paid';
    }, 1_000);
    await local.clock.advance(minutes(2));

    expect((await local.finish()).account).toMatchObject({ balance: 400, withdrawals: 6 });
  });

  it.each([
    [100, { status: 'succeeded' }],
    [0, { failure: { code: 'condition-failed' } }],
  ])('loses nothing if run does not await it, with a balance of %i', async (balance, job) => {
    await using local = await start(async (attempt) => {
      void attempt.commit('withdraw', [withdrawal]);
      return 'paid';
    }, balance);

    expect(await local.finish()).toMatchObject({ job, account: { balance: 0 } });
  });
});

describe('job.commit before a wait', () => {
  const run: Run = async (job) => {
    const result = await withdraw(job);
    await job.sleep('pause', hours(1));
    return result;
  };

  it('is not repeated afterwards', async () => {
    await using local = await start(run, 500);
    await local.clock.advance(hours(2));

    expect(await local.finish()).toMatchObject(paidOnce(400));
  });

  it('throws the same error afterwards, although its condition holds by then', async () => {
    await using local = await start(run, 0);
    await local.runUntilIdle();
    await setBalance(local, 100);
    await local.clock.advance(hours(2));

    expect(await local.finish()).toMatchObject({
      job: { output: 'refused' },
      account: { balance: 100 },
    });
  });
});

describe('job.commit and an operator', () => {
  async function interfere(act: (local: Awaited<ReturnType<typeof start>>) => Promise<unknown>) {
    const run: Run = async (job) => {
      await job.commit('first', [withdrawal]);
      await job.commit('second', [withdrawal]);
      return 'paid';
    };
    await using local = await start(run, 500, (faults) => faults.slow('save', seconds(5)));
    await local.clock.advance(seconds(2));
    await act(local);
    return await local.finish();
  }

  it('finishes the commit under way after a cancel request, and begins no other', async () => {
    expect(await interfere(({ jobs, job }) => jobs.cancel(job, 'a'))).toMatchObject({
      job: { status: 'cancelled' },
      account: { withdrawals: 1 },
    });
  });

  it('commits nothing after a forced cancel', async () => {
    expect(
      await interfere(({ jobs, job }) => jobs.cancel(job, 'a', { force: true })),
    ).toMatchObject({
      job: { status: 'cancelled' },
      account: { withdrawals: 0 },
    });
  });

  it('commits once after a forced retry', async () => {
    expect(await interfere(({ jobs, job }) => jobs.retry(job, 'a', { force: true }))).toMatchObject(
      {
        job: { status: 'succeeded' },
        account: { withdrawals: 2 },
      },
    );
  });

  it('keeps its writes when the job fails, and does not repeat them in a retry', async () => {
    let isBroken = true;
    await using local = await start(async (job) => {
      const result = await withdraw(job);
      if (isBroken) throw permanent('broken', 'the bank is broken');
      return result;
    }, 500);
    expect(await local.finish()).toMatchObject({
      job: { status: 'failed' },
      account: { balance: 400 },
    });
    isBroken = false;
    await local.jobs.retry(local.job, 'a');

    expect(await local.finish()).toMatchObject(paidOnce(400));
  });

  it('tests its condition again in a retry, if run did not catch the error', async () => {
    await using local = await start(
      (job) => job.commit('withdraw', [withdrawal]).then(() => 'paid'),
      0,
    );
    expect((await local.finish()).job).toMatchObject({ failure: { code: 'condition-failed' } });
    await setBalance(local, 100);
    await local.jobs.retry(local.job, 'a');

    expect(await local.finish()).toMatchObject(paidOnce(0));
  });
});

describe.each([
  ['no group or limit', {}],
  ['a group', { group: { name: 'account', key: (): string => 'ada' } }],
  ['a limit', { limit: { name: 'bank', concurrency: 1 } }],
  [
    'both',
    {
      group: { name: 'account', key: (): string => 'ada' },
      limit: { name: 'bank', concurrency: 1 },
    },
  ],
])('job.commit with submissions, where both kinds of jobs have %s', (_, settings) => {
  const receipt = defineJob({
    name: 'receipt',
    input: z.string(),
    ...settings,
    uses: [accounts],
    run: (job) =>
      job.commit('note', [{ update: accounts, key: ada, append: { tags: [job.input] } }]),
  });
  const pay = defineJob({
    name: 'pay',
    input: z.null(),
    ...settings,
    uses: [accounts, receipt],
    run: (job) =>
      job.commit('pay', [
        ...['1', '2', '3'].map((key) => ({ submit: receipt, key, input: key })),
        withdrawal,
      ]),
  });

  async function runPayment(prepare: (local: LocalEnvironment) => unknown, balance = 500) {
    await using local = await startLocal({ jobs: [pay, receipt] });
    await setBalance(local, balance);
    await prepare(local);
    await local.jobs.submit(pay, request);
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    const { tags = [], withdrawals } = (await readAccount(local)) ?? {};
    const receipts = 'group' in settings ? tags : tags.toSorted();
    return { job: await local.jobs.get(pay, 'a'), receipts, withdrawals };
  }

  const done = { job: { status: 'succeeded' }, receipts: ['1', '2', '3'], withdrawals: 1 };

  it.each(['a crash after it', 'a lost response', 'a transaction that is half visible'])(
    'runs each job once after %s',
    async (fault) => {
      expect(await runPayment((local) => faults[fault]?.(local.faults))).toMatchObject(done);
    },
  );

  const submitFirst = (input: string) => async (local: LocalEnvironment) => {
    await local.jobs.submit(receipt, { key: '1', input });
    await local.runUntilIdle();
  };

  it('leaves a job that exists as it is', async () => {
    expect(await runPayment(submitFirst('1'))).toMatchObject(done);
  });

  it('commits nothing if a key was used with another input', async () => {
    expect(await runPayment(submitFirst('other'))).toMatchObject({
      job: { failure: { code: 'job-key-conflict' } },
      receipts: ['other'],
      withdrawals: 0,
    });
  });

  it('submits nothing if a condition fails', async () => {
    expect(await runPayment(() => {}, 0)).toMatchObject({
      job: { failure: { code: 'condition-failed', facts: { index: 3 } } },
      receipts: [],
    });
  });
});
