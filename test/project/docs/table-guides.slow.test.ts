import { readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { type Job, type Queue, seconds, type Table } from '../../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import { fakeServer, loadExample } from './examples.ts';

describe('"Read and write your tables"', () => {
  const { wallets } = loadExample<{ wallets: Table }>('wallets.ts');
  const { payOut } = loadExample<{ payOut: Job }>('pay-out.ts');
  const { totalCents } = loadExample<{ totalCents: Job }>('total-cents.ts');
  const ada = { ownerId: 'ada' };
  const walletsWithBonus = `
    const item = z.object({ ownerId: z.string(), cents: z.number().default(3) });
    export const wallets = require('lanekeeper').defineTable({ name: 'wallets', item, partitionKey: 'ownerId' });`;

  loadExample('pay-out.test.ts');

  it.each([
    ['outside a step refuses its own withdrawal', 'read()', 'failed'],
    ['inside a step pays', "job.step('read', read)", 'succeeded'],
  ])('after a crash, a payout that reads the wallet %s', async (_, call, status) => {
    const check = `
      const read = () => job.tables.get(wallets, key);
      if ((await ${call}).cents < cents) throw require('lanekeeper').permanent('too-little', 'too little');`;
    const edit = (code: string) => code.replace('const key = { ownerId };', `$&${check}`);
    const edited = loadExample<{ payOut: Job }>('pay-out.ts', { edit }).payOut;
    fakeServer();
    await using local = await startLocal({ jobs: [edited] });
    await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
    local.faults.crash({ at: 'save', when: 'after', times: 2 });

    await local.jobs.submit(edited, { key: 'a', input: { ...ada, cents: 100 } });
    await local.runUntilIdle();

    expect(await local.jobs.get(edited, 'a')).toMatchObject({ status });
    expect(await local.tables.get(wallets, ada)).toMatchObject({ cents: 0 });
  });

  it.each([
    ["keeps a default of 3 with `when: 'exists'`", ", when: 'exists'", 23],
    ['loses a default of 3 without a condition', '', 20],
  ])('a payment that comes before a repeated sign-up %s', async (_, condition, cents) => {
    const edit = (code: string) =>
      code
        .replace("import { wallets } from './wallets.ts';", walletsWithBonus)
        .replace('add: { cents }', `$&${condition}`);
    const edited = loadExample<{ payments: Queue; wallets: Table }>('payments.ts', { edit });
    await using local = await startLocal({ queues: [edited.payments] });
    const signUp = () =>
      local.tables
        .commit([{ put: edited.wallets, item: ada, when: 'absent' }])
        .catch((error) => expect(error).toMatchObject({ code: 'condition-failed' }));

    await local
      .queue(edited.payments)
      .send({ eventId: 'e-1', accountId: 'ada', cents: 20 }, { group: 'ada' });
    await local.clock.advance(seconds(1));
    await signUp();
    await local.runUntilIdle();
    await signUp();

    expect(local.row('wallets', ada)).toEqual({ ...ada, cents });
  });

  it('withdraws once, although the worker crashes and the bank fails', async () => {
    const requests = fakeServer(503);
    await using local = await startLocal({ jobs: [payOut, totalCents] });
    await local.tables.commit([{ put: wallets, item: { ...ada, cents: 500 } }]);
    local.faults.crash({ at: 'save', when: 'after' });

    await local.jobs.submit(payOut, { key: 'a', input: { ...ada, cents: 100 } });
    await local.runUntilIdle();
    await local.jobs.submit(totalCents, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(requests).toHaveLength(2);
    expect(await local.tables.get(wallets, ada)).toEqual({ ...ada, cents: 400, paidOut: 100 });
    expect(local.events(totalCents)).toMatchObject([{ data: { total: 400 } }]);
  });
});

describe('"Read in a job that has steps", while a payment of 20 changes the wallet', () => {
  const page = readFileSync('docs/guides/use-a-table.md', 'utf8');
  const [readInStep] = /job\.step\('read'[^`]+/.exec(page) ?? [];
  const [checkedWrite] = /\{ update: wallets, key, set: [^`]+/.exec(page) ?? [];
  const [equalOrAbsent] = /when: \[\{ paidOut[^`]+/.exec(page) ?? [];
  const readOutside = 'job.tables.get(wallets, key)';
  const uncheckedWrite = '{ update: wallets, key, set: { cents: newBalance } }';
  const addition = '{ update: wallets, key, add: { cents } }';

  const { wallets } = loadExample<{ wallets: Table }>('wallets.ts');
  const { payments } = loadExample<{ payments: Queue }>('payments.ts');
  const ada = { ownerId: 'ada' };

  /** Runs the edited payout on a wallet of 100. The payment comes one second after the job's start. */
  async function runBesidePayment(
    cents: number,
    edit: (code: string) => string,
    addFault: (local: LocalEnvironment) => void,
  ) {
    const { payOut } = loadExample<{ payOut: Job }>('pay-out.ts', { edit });
    await using local = await startLocal({ jobs: [payOut], queues: [payments] });
    await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
    addFault(local);

    await local.jobs.submit(payOut, { key: 'a', input: { ...ada, cents } });
    await local.clock.advance(seconds(1));
    await local
      .queue(payments)
      .send({ eventId: 'e-1', accountId: 'ada', cents: 20 }, { group: 'ada' });
    await local.runUntilIdle();

    const job = await local.jobs.get(payOut, 'a');
    return { status: job?.status, balance: local.row('wallets', ada)?.['cents'] };
  }

  const failBankOnce = () => fakeServer(503);
  function delayStep(local: LocalEnvironment) {
    fakeServer();
    local.faults.slow('save', seconds(2));
  }

  it.each([
    ['in a step is finished by its retry', readInStep, 'succeeded'],
    ['outside a step refuses its own withdrawal', readOutside, 'failed'],
  ])('a payout that checks the balance %s', async (_, read, status) => {
    const check = `if ((await ${read}).cents < cents) throw require('lanekeeper').permanent('too-little', 'too little');`;
    const edit = (code: string) => code.replace('await job.commit', `${check} $&`);

    expect(await runBesidePayment(100, edit, failBankOnce)).toEqual({ status, balance: 20 });
  });

  it('two payouts write back an attribute whose default was never stored', async () => {
    const edit = (code: string) =>
      code
        .replace('await job.commit', `const wallet = await ${readOutside}; $&`)
        .replace(
          'add: { paidOut: cents }',
          `set: { paidOut: wallet.paidOut + cents }, ${equalOrAbsent}`,
        );
    const { payOut } = loadExample<{ payOut: Job }>('pay-out.ts', { edit });
    await using local = await startLocal({ jobs: [payOut], queues: [payments] });
    await local
      .queue(payments)
      .send({ eventId: 'e-1', accountId: 'ada', cents: 20 }, { group: 'ada' });
    await local.runUntilIdle();
    delayStep(local);

    for (const key of ['a', 'b'])
      await local.jobs.submit(payOut, { key, input: { ...ada, cents: 10 } });
    await local.runUntilIdle();

    expect(local.telemetry('attempt-failed')).toHaveLength(1);
    expect(local.row('wallets', ada)).toEqual({ ...ada, cents: 0, paidOut: 20 });
  });

  it("the condition for a default doesn't bring back a deleted wallet", async () => {
    const edit = (code: string) =>
      code
        .replace('await job.commit', `const wallet = await ${readOutside}; if (!wallet) return; $&`)
        .replace('add: { paidOut: cents }', `set: { cents: 0, paidOut: cents }, ${equalOrAbsent}`);
    const { payOut } = loadExample<{ payOut: Job }>('pay-out.ts', { edit });
    await using local = await startLocal({ jobs: [payOut] });
    await local.tables.commit([{ put: wallets, item: { ...ada, cents: 100 } }]);
    using _ = vi.spyOn(globalThis, 'fetch').mockImplementation(async () => {
      await local.tables.commit([{ delete: wallets, key: ada }]);
      return new Response();
    });

    await local.jobs.submit(payOut, { key: 'a', input: { ...ada, cents: 100 } });
    await local.runUntilIdle();

    expect(local.row('wallets', ada)).toBeUndefined();
  });

  describe.each([
    ['before a retry', failBankOnce],
    ['between the read and the write', delayStep],
  ])('%s, a top-up of 10', (_, addFault) => {
    it.each([
      ['keeps the payment if it reads outside a step', readOutside, checkedWrite, 'succeeded', 130],
      ['keeps the payment if it adds', readInStep, addition, 'succeeded', 130],
      [
        'loses the payment if it writes back a saved read',
        readInStep,
        uncheckedWrite,
        'succeeded',
        110,
      ],
      ['never succeeds if it checks a saved read', readInStep, checkedWrite, 'failed', 120],
    ])('%s', async (_, read, write, status, balance) => {
      const edit = (code: string) =>
        code
          .replace(
            /await job\.commit[^;]+/,
            `const wallet = await ${read}, newBalance = wallet.cents + cents`,
          )
          .replace(/writes: \[.*\]/, `writes: [${write}]`);

      expect(await runBesidePayment(10, edit, addFault)).toEqual({ status, balance });
    });
  });
});
