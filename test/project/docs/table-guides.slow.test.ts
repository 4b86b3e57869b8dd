import { describe, expect, it } from 'vitest';
import { type Job, type Queue, seconds, type Table } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { type Edit, fakeServer, loadExample } from './examples.ts';

describe('"Read and write your tables"', () => {
  const { wallets } = loadExample<{ wallets: Table }>('wallets.ts');
  const { payOut } = loadExample<{ payOut: Job }>('pay-out.ts');
  const { totalCents } = loadExample<{ totalCents: Job }>('total-cents.ts');
  const ada = { ownerId: 'ada' };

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

  it.each<[string, Edit[], number]>([
    ['an early top-up keeps the free credits, although the registration is repeated', [], 23],
    ['so does a top-up without a condition', [[", when: 'exists'", '']], 23],
  ])('%s', async (_, edits, credits) => {
    type Queues = { registrations: Queue; topUps: Queue };
    const { registrations, topUps } = loadExample<Queues>('credits.ts', { edits });
    await using local = await startLocal({ queues: [registrations, topUps] });
    const id = 'ada';

    await local.queue(topUps).send({ eventId: 'e-1', id, credits: 20 }, { group: id });
    await local.clock.advance(seconds(1));
    for (let copy = 0; copy < 2; copy++) {
      await local.queue(registrations).send({ id }, { group: id });
      await local.runUntilIdle();
    }

    expect(local.row('members', { id })).toEqual({ id, credits });
    expect(local.queue(registrations).deadLetters()).toEqual([]);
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
