// After an upgrade, operators read and repair the data in the dump. Never change an expected result here.

import { text } from 'node:stream/consumers';
import { seconds } from 'lanekeeper';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { closeDatabase } from '../support/database.ts';
import { type UpgradedShop, upgrade } from './upgrade.ts';

afterAll(closeDatabase);

describe('after an upgrade from format 1, an operator sees', () => {
  let stack: UpgradedShop;
  const list = async (command: string): Promise<Record<string, unknown>[]> => {
    const lines = (await stack.run(`${command} --json`)).trimEnd().split('\n');
    return lines.map((line) => JSON.parse(line));
  };

  beforeAll(async () => {
    stack = await upgrade();
  });
  afterAll(() => stack[Symbol.asyncDispose]());

  it.each([
    ['jobs list invoice --group ada', 'cancelled erased failed paid retried'],
    ['jobs list invoice --status waiting', 'unlisted withdrawn'],
    ['jobs list invoice --error TypeError.3dcc14', 'failed'],
    ['jobs list payout', 'blocker corrected second third'],
    ['jobs list purchase --status running', 'refunded 注文-1'],
    ['jobs list loan --status retrying', 'hanging outage'],
    ['jobs list loan --error rejected', 'rejected'],
    ['jobs list receipt', 'queued retrying taken-over with-file with-ttl'],
    ['outbox list', 'refused-by-sns'],
  ])('in "%s" the jobs %s', async (command, keys) => {
    expect((await list(command)).map(({ key }) => key).sort()).toEqual(keys.split(' '));
  });

  it.each([
    [
      'payout corrected',
      ['a typing error', 'account 7 of ada@example.com has no address', 'outside.ts:26:13'],
    ],
    ['invoice cancelled', ['sent by mistake', 'invoice.failed', 'invoice.cancelled']],
    ['invoice erased', ['requested']],
    ['invoice unlisted', ['SPRING', 'wrapped']],
    ['transcode unwanted', ['the wrong video', '"percent":40']],
    ['receipt taken-over', ['2026-03-02T00:10:12.000Z', 'complete']],
    ['contract kept', ['черновик', 'no-notary', '花子']],
  ])('what is stored about the job %s', async (job, texts) => {
    const output = await stack.run(`jobs show ${job} --data`);
    for (const each of texts) expect(output).toContain(each);
  });

  it('why a message became a dead letter', async () => {
    expect(await list('dead-letters list webhooks')).toMatchObject([
      {
        group: 'shop',
        error: 'TypeError',
        attempt: 2,
        failedAt: 1_772_323_518_836,
        message: expect.stringContaining('account 7'),
      },
    ]);
  });

  it('why a group of messages is blocked', async () => {
    expect(await list('groups show deposits bob')).toMatchObject([
      { isBlocked: true, error: 'TypeError' },
    ]);
  });

  it("a job's input, output, file and saved step", async () => {
    const { shop, local } = stack;
    const paid = await local.jobs.get(shop.invoice, 'paid');
    expect(paid).toMatchObject({
      output: { cents: 1 },
      file: { size: 7, contentType: 'text/plain' },
    });
    expect(paid?.status === 'succeeded' && paid.file && (await text(paid.file.open()))).toBe(
      '1 cents',
    );
    expect(await local.jobs.readInput(shop.contract, 'kept')).toMatchObject({
      details: { z: 1e21, ﬁ: -1.5e-7, '😀': null },
    });
    expect(await local.jobs.readStep(shop.contract, 'kept', 'черновик')).toMatchObject({
      value: 'clause '.repeat(600),
    });
  });
});

describe('after an upgrade from format 1, an operator can', () => {
  it('retry the job that blocks a group, which then continues in order', async () => {
    await using stack = await upgrade();
    const { shop, local, outside } = stack;
    await local.jobs.submit(shop.payout, { key: 'new', input: { seller: 'البائع ٧', cents: 1 } });
    outside.repair('pay blocker');
    await local.jobs.retry(shop.payout, 'blocker');
    await local.clock.advance(seconds(5));
    expect(outside.listRequests(/^pay /)).toEqual([
      'pay blocker with payout-9b2ded3ae70a6aa4838b5abd379500df:01KJKB3Q00BW75271WCD5R9ZMH',
      'pay second with payout-c67a9b19c8b377f7e55eb165257c031d:01KJKB3Q00KSSPAJPBXKHMCDKQ',
      'pay third with payout-34f30a1d02590b495e37478ce1e1e7e9:01KJKB3Q00KSSPAJPBXKHMCDKR',
      expect.stringMatching(/^pay new /),
    ]);
  });

  it('retry a job that would repeat a saved error, but only from a step', async () => {
    await using stack = await upgrade();
    const { shop, local, outside } = stack;
    outside.repair('refuse rejected');
    await expect(local.jobs.retry(shop.loan, 'rejected')).rejects.toMatchObject({
      code: 'retry-needs-step',
    });
    await local.jobs.retry(shop.loan, 'rejected', { from: 'rate' });
    await local.clock.advance(seconds(5));
    expect(outside.listRequests(/rejected/)).toEqual(['rate rejected', 'file rejected as good']);
  });

  it('retry a failed job, whose next event the consumers take for a new one', async () => {
    await using stack = await upgrade();
    const { shop, local, outside } = stack;
    outside.repair('bill failed');
    await local.jobs.retry(shop.invoice, 'failed');
    await local.clock.advance(seconds(5));
    expect(outside.listRequests(/^mail \S+ failed/)).toEqual([
      'mail invoice.succeeded failed with invoice-6190be53c64b89418c8e5ae30b48cc5b:01KJKB3RYGWYSTK7M756VSVEP0:2',
    ]);
    expect(local.row('customers', { pk: 'ada', sk: 'failed' })).toMatchObject({
      state: 'invoice.succeeded',
    });
    expect(local.row('customers', { pk: 'ada', sk: 'total' })).toMatchObject({ cents: 54_021 });
  });

  it('replay old events, which the consumers skip and the projections do not count again', async () => {
    await using stack = await upgrade();
    const { local, outside, run } = stack;
    await run('outbox replay invoice --group ada --for mailer,overview --yes');
    await run('outbox replay invoice paid --for mailer --as new-template --yes');
    await local.clock.advance(seconds(5));
    expect(outside.listRequests(/^mail \S+ (paid|retried|cancelled|failed)/)).toEqual([]);
    expect(local.row('customers', { pk: 'ada', sk: 'total' })).toMatchObject({ cents: 50_021 });
    expect(local.row('customers', { pk: 'ada', sk: 'retried' })).toMatchObject({
      state: 'invoice.succeeded',
    });
    expect(local.row('customers', { pk: 'ada', sk: 'cancelled' })).not.toHaveProperty('state');
  });

  it('cancel a parent, which cancels its unfinished child', async () => {
    await using stack = await upgrade();
    const { shop, local, run } = stack;
    await local.jobs.cancel(shop.campaign, 'spring');
    await local.clock.advance(seconds(5));
    expect(await run('jobs list letter --status cancelled --json')).toContain(
      'letter-9e4de11f1405ed8e4b3499074410d038',
    );
  });

  it('erase a job, with its files and its old error messages', async () => {
    await using stack = await upgrade();
    const { local, parts, run } = stack;
    await run('jobs erase invoice retried --reason requested --yes');
    const id = 'invoice-033d9a63d229a9dc17f40b71882c0bd2';
    expect(parts.bucket.keys(`results/${id}/`)).toEqual([]);
    expect(local.row('messages', { pk: `history#${id}`, sk: 'failure#1' })).toBeUndefined();
  });

  it('redrive a dead letter', async () => {
    await using stack = await upgrade();
    const { shop, local, outside } = stack;
    outside.repair('handle dead');
    await local.queue(shop.webhooks).redrive();
    await local.clock.advance(seconds(5));
    expect(outside.listRequests(/dead/)).toEqual(['handle dead']);
  });

  it('skip the message that blocks a group', async () => {
    await using stack = await upgrade();
    const { shop, local, run } = stack;
    await run('groups skip deposits bob --yes');
    await local.clock.advance(seconds(5));
    expect(local.row('accounts', { id: 'bob' })).toEqual({ id: 'bob', cents: 20 });
    expect(local.queue(shop.deposits).deadLetters()).toMatchObject([
      { body: '{"account":"bob","cents":1}' },
    ]);
  });
});
