import { describe, expect, it } from 'vitest';
import { type Job, type Queue, seconds, type Table } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, fakeServer, loadExample } from './examples.ts';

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
    const edits: Edit[] = [['const key = { ownerId };', `$&${check}`]];
    const edited = loadExample<{ payOut: Job }>('pay-out.ts', { edits }).payOut;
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
    const edits: Edit[] = [
      ["import { wallets } from './wallets.ts';", walletsWithBonus],
      ['add: { cents }', `$&${condition}`],
    ];
    const edited = loadExample<{ payments: Queue; wallets: Table }>('payments.ts', { edits });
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
