// After an upgrade, new requests meet the data in the dump. Never change an expected result here.

import { hours, minutes, seconds } from 'lanekeeper';
import { afterAll, describe, expect, it } from 'vitest';
import { closeDatabase } from '../support/database.ts';
import * as requests from './requests.ts';
import { upgrade } from './upgrade.ts';

afterAll(closeDatabase);

describe('after an upgrade from format 1', () => {
  it('runs a new job behind the old jobs of its group', async () => {
    await using stack = await upgrade();
    const { shop, local, outside } = stack;
    await local.jobs.submit(shop.purchase, { key: '注文-3', input: { customer: 'Zoë Müller' } });
    await local.clock.advance(minutes(5));
    const shipped = outside.listRequests(/^ship 注文/).map((request) => request.split(' ')[1]);
    expect(shipped).toEqual(['注文-1', '注文-2', '注文-3']);
  });

  it('runs a new job behind the jobs that waited for a limit or a rate', async () => {
    await using stack = await upgrade();
    const { shop, local, outside } = stack;
    await local.jobs.submit(shop.render, { key: 'new', input: { tenant: 'ร้านค้า' } });
    await local.jobs.submit(shop.crawl, { key: 'new', input: {} });
    await local.clock.advance(hours(1));
    expect(outside.listRequests(/^render (waiter|new)/)).toEqual([
      'render waiter-1',
      'render waiter-2',
      'render new',
    ]);
    expect(outside.listRequests(/^crawl/)).toEqual(['crawl second']);
  });

  it('recognizes a job that is submitted again', async () => {
    await using stack = await upgrade();
    const { shop, local } = stack;
    const views = [
      await local.jobs.submit(shop.purchase, { key: '注文-1', input: { customer: 'Zoë Müller' } }),
      await local.jobs.submit(shop.contract, requests.largeContract),
      await local.jobs.submit(shop.payout, requests.payoutBeforeCorrection),
      await local.jobs.submit(shop.invoice, {
        key: 'erased',
        input: { customer: 'ada', cents: 50_000 },
      }),
    ];
    expect(views).toMatchObject([
      { created: false, id: 'purchase-b52e45ca9a4ce54d0183f6cb91bc0aaf' },
      { created: false, status: 'waiting' },
      { created: false, output: 5 },
      { created: false, status: 'erased' },
    ]);
  });

  it('refuses another input for the key of an old job', async () => {
    await using stack = await upgrade();
    const submission = stack.local.jobs.submit(stack.shop.contract, {
      key: 'kept',
      input: { terms: 'other' },
    });
    await expect(submission).rejects.toMatchObject({ code: 'job-key-conflict' });
  });

  it('wakes a waiting job with a new notification, and skips a repeated one', async () => {
    await using stack = await upgrade();
    const { shop, local } = stack;
    const [short, long] = requests.approvals;
    await local.jobs.notify(shop.contract, 'awaited', short);
    await local.jobs.notify(shop.contract, 'kept', short);
    await local.jobs.notify(shop.contract, 'kept', long);
    await local.clock.advance(seconds(5));
    expect(await local.jobs.get(shop.contract, 'awaited')).toMatchObject({
      reason: 'time',
      unread: [],
    });
    expect(await local.jobs.get(shop.contract, 'kept')).toMatchObject({ unread: [long] });
  });

  it('skips the messages that the inboxes have seen, and knows the newest version', async () => {
    await using stack = await upgrade();
    const { shop, local, outside, database } = stack;
    for (const eventId of ['seen', 'événement #二', 'unseen'])
      await local.queue(shop.webhooks).send({ eventId }, { group: 'shop' });
    for (const price of [requests.price, { ...requests.price, eventId: 'late', version: 4 }])
      await local.queue(shop.prices).send(price, { group: 'prices' });
    await local.clock.advance(seconds(5));

    expect(outside.listRequests(/seen|événement/)).toEqual(['handle unseen']);
    const { rows } = await database.query(
      "select entry from ledger where entry like '%price%' order by line",
    );
    expect(rows).toEqual([{ entry: 'new price from τιμή 5' }, { entry: 'old price from late' }]);
  });

  it('gives a new failure the id of the same old error', async () => {
    await using stack = await upgrade();
    const { shop, local, outside, run } = stack;
    outside.state.broken.push('bill new');
    await local.jobs.submit(shop.invoice, { key: 'new', input: { customer: 'zed', cents: 1 } });
    await local.clock.advance(seconds(5));
    const lines = (await run('jobs list invoice --error TypeError.3dcc14 --json'))
      .trimEnd()
      .split('\n');
    expect(lines.map((line) => JSON.parse(line).key).sort()).toEqual(['failed', 'new']);
  });
});
