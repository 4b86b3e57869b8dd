// Today's code finishes the work in the dump, without an operator's help. Never change an expected result here.

import { text } from 'node:stream/consumers';
import { days, type Job, minutes } from 'lanekeeper';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closeDatabase } from '../support/database.ts';
import { accounts } from './app/tables.ts';
import { type UpgradedShop, upgrade } from './upgrade.ts';

afterAll(closeDatabase);

describe('five days after an upgrade from format 1', () => {
  let stack: UpgradedShop;
  const listRequests = (pattern: RegExp) => stack.outside.listRequests(pattern);
  const get = (job: Job, key: string) => stack.local.jobs.get(job, key);
  const readCustomer = (pk: string, sk: string) => stack.local.row('customers', { pk, sk });

  beforeAll(async () => {
    stack = await upgrade();
    for (const request of [
      'deposit 1 for bob',
      'mail invoice.succeeded unmailed',
      'be down outage',
    ])
      stack.outside.repair(request);
    await stack.local.clock.advance(days(5));
  });
  afterAll(() => stack[Symbol.asyncDispose]());

  it('has repeated an unsaved charge with the same idempotency key, and charged once', async () => {
    expect(listRequests(/注文/)).toEqual([
      'charge 注文-1 with 0f0ca47c0ad244da4e8b44bbc2b9866f',
      'ship 注文-1 with ff5d914778db272ff36ed72721b96d8d',
      'reserve 注文-2',
      'charge 注文-2 with 048966c8b9bad80213c1b61b518700da',
      'ship 注文-2 with e53ed9d5342d188446ad7d01c7f8f497',
    ]);
    expect(stack.outside.listPayments('注文-1')).toEqual(['payment-1']);
    expect(await get(stack.shop.purchase, '注文-1')).toMatchObject({
      output: { payment: 'payment-1' },
    });
  });

  it('has kept the new idempotency key that a retry with "from" gave to a step', async () => {
    expect(listRequests(/refunded/)).toEqual([
      'charge refunded with 0f5aff991b13e75d0e6c2b77b3584ec1',
      'ship refunded with c6f5a7e0ef33fdc6c3bd08032ddf6a80',
    ]);
    expect(await get(stack.shop.purchase, 'refunded')).toMatchObject({
      output: { payment: 'payment-3' },
    });
  });

  it('still holds back the jobs of a blocked group', async () => {
    expect(listRequests(/^pay /)).toEqual([]);
    expect(await get(stack.shop.payout, 'second')).toMatchObject({
      status: 'waiting',
      reason: 'group',
    });
  });

  it('has run the jobs that waited for a limit, and promoted the file of the second attempt', async () => {
    expect(listRequests(/^render waiter|^crawl/)).toEqual([
      'render waiter-1',
      'render waiter-2',
      'crawl second',
    ]);
    const holder = await get(stack.shop.render, 'holder');
    expect(holder?.status === 'succeeded' && holder.file && (await text(holder.file.open()))).toBe(
      'by worker 2',
    );
  });

  it('has given a job its large input, its saved steps and its kept notifications', async () => {
    const kept = await get(stack.shop.contract, 'kept');
    expect(kept).toMatchObject({
      output: {
        codeVersion: 2,
        lengths: { terms: 16_500, draft: 4_200 },
        checks: ['undefined', '\0ok', 'null'],
        refusal: 'the notary is closed',
        approvals: ['Ada', '花子'],
      },
    });
    const signed = kept?.status === 'succeeded' ? kept.files['signed'] : undefined;
    expect(signed && (await text(signed.open()))).toBe('signed');
    expect(listRequests(/^(draft|notarize) /)).toEqual([]);
  });

  it('has timed out a wait that nobody answered', async () => {
    expect(await get(stack.shop.contract, 'unanswered')).toMatchObject({
      output: { approvals: ['nobody', 'nobody'] },
    });
  });

  it('has started only the missing children, and counted all of them', async () => {
    expect(listRequests(/^write /).sort()).toEqual([
      'write half/20',
      'write half/21',
      'write spring/2',
    ]);
    expect(await get(stack.shop.campaign, 'half')).toMatchObject({
      output: { succeeded: 22, failed: 0 },
    });
    expect(await get(stack.shop.campaign, 'spring')).toMatchObject({
      output: { proof: 'Dear spring/proof', succeeded: 2, failed: 1 },
    });
  });

  it('has run a job whose saved input has unlisted fields', async () => {
    expect(await get(stack.shop.invoice, 'unlisted')).toMatchObject({ output: { cents: 80 } });
  });

  it('has not erased an attribute that a saved step could not see', () => {
    expect(stack.local.row('accounts', { id: 'rated' })).toMatchObject({ rating: 'AAA' });
  });

  it('has continued to count the attempts of jobs', async () => {
    expect(listRequests(/^print /).sort()).toEqual(['print queued', 'print retrying']);
    expect(listRequests(/^(rate|file) /).sort()).toEqual([
      'file hanging as unknown',
      'file outage as good',
      'rate outage',
    ]);
  });

  it('has cancelled a running job whose cancellation was requested', async () => {
    expect(listRequests(/^transcode /)).toEqual([]);
    expect(await get(stack.shop.transcode, 'unwanted')).toMatchObject({ status: 'cancelled' });
  });

  it('has made up the run of a schedule that was due during the upgrade, unless its last run was open', () => {
    expect(listRequests(/^report \w+\/2026-03-0[123]/).sort()).toEqual([
      'report digest/2026-03-03T01:00:00.000Z',
      'report nightly/2026-03-02T01:00:00.000Z',
      'report nightly/2026-03-03T01:00:00.000Z',
    ]);
  });

  it('has delivered each pending event once, with its id', () => {
    expect(listRequests(/^mail /).sort()).toEqual([
      'mail invoice.cancelled withdrawn with invoice-210e8e0efbfa56f19e404ad2c5ccc31e:01KJKB3RYGWYSTK7M756VSVEP3:1',
      'mail invoice.succeeded refused-by-sns with invoice-f0bb2793deb5cc1288adb849c567c9a1:01KJP17V9833Q5R633DV1FC5XF:1',
      'mail invoice.succeeded unlisted with invoice-978eef7e29c7de0c243fa733e9c35e97:01KJKB3RYGWYSTK7M756VSVEP2:1',
      'mail invoice.succeeded unmailed with invoice-7c054c3cdfeacfc7c5475509701fbfd3:01KJP17TA06R0J0Z2NTZDKB2M3:1',
      'mail invoice.succeeded unpublished with invoice-bfbb68f476b20430169e7027b93bd574:01KJP18RJR1QEGPQ99CN8WD0TR:1',
    ]);
  });

  it('has counted an event once that was published before and after the upgrade', () => {
    expect(readCustomer('dan', 'total')).toMatchObject({ cents: 600 });
    expect(readCustomer('Σοφία Π.', 'total')).toMatchObject({ cents: 700 });
  });

  it('has continued to count the failures of messages', () => {
    expect(listRequests(/^handle failing/).sort()).toEqual([
      'handle failing-1',
      'handle failing-2',
      'handle failing-3',
    ]);
    expect(listRequests(/failing-1/)).toEqual(['handle failing-1', 'handle behind-failing-1']);
  });

  it('has skipped a message whose writes were committed, and kept the order of a blocked group', async () => {
    expect(listRequests(/^deposit /)).toEqual(['deposit 1 for bob', 'deposit 20 for bob']);
    expect(await stack.local.tables.get(accounts, { id: 'ada' })).toEqual({
      id: 'ada',
      cents: 500,
    });
  });

  it('has expired the finished jobs whose retention is over', async () => {
    for (const key of ['with-ttl', 'with-file', 'taken-over'])
      expect(await get(stack.shop.receipt, key)).toBeUndefined();
  });

  it('has deleted the files that no job needs, and no others', () => {
    const count = (prefix: string) => stack.parts.bucket.keys(prefix).length;
    expect(count('inputs/contract-')).toBe(2);
    expect(count('results/contract-')).toBe(5);
    expect(count('results/invoice-')).toBe(7);
    expect(count('results/render-')).toBe(5);
    expect(count('results/receipt-')).toBe(0);
  });

  it('has found no malformed row', () => {
    expect(stack.local.telemetry('row-malformed')).toEqual([]);
  });
});

describe.each([
  { sql: "today's SQL", runsSql: true },
  { sql: 'the SQL of format 1', runsSql: false },
])('after an upgrade from format 1, in a database with $sql', ({ runsSql }) => {
  it('sends the pending outbox rows, and repeats no committed SQL', async () => {
    await using stack = await upgrade({ runsSql });
    const { shop, local, database } = stack;
    await shop.postgres.transaction((tx) =>
      shop.postgres.send(tx, 'entries', { group: 'книга', body: { entry: 'new entry' } }),
    );
    await local.clock.advance(minutes(5));

    const { rows } = await database.query<{ entry: string }>(
      'select entry from ledger where line > 4 order by line',
    );
    expect(rows).toEqual([{ entry: 'pending entry' }, { entry: 'new entry' }]);
    expect(await local.jobs.get(shop.booking, 'b-1')).toMatchObject({ output: { lines: [2, 3] } });
    expect(await local.jobs.get(shop.purchase, 'from-sql')).toMatchObject({ status: 'succeeded' });
    expect(await local.jobs.get(shop.invoice, 'withdrawn')).toMatchObject({ status: 'cancelled' });
    expect(await local.jobs.get(shop.contract, 'answered-by-sql')).toMatchObject({
      reason: 'time',
    });
  });
});
