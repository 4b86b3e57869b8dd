import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { assert, describe, expect, it } from 'vitest';
import * as z from 'zod';
import type { Row } from '../../../lib/core/ports/store.ts';
import { createJobId, isJobRow } from '../../../lib/core/stored/job-keys.ts';
import { marshall, unmarshall } from '../../../lib/core/values/dynamodb-json.ts';
import {
  days,
  defineConsumer,
  defineJob,
  deltaProjection,
  hours,
  type Job,
  minutes,
} from '../../../lib/index.ts';
import { findOrInstallProgram } from '../../../scripts/find-program.ts';
import {
  loadPurchase,
  order,
  type Shop,
  startPartner,
  startPurchases,
  startShop,
} from './repairs.ts';

const jq = findOrInstallProgram('jq', '1.8.2') ?? assert.fail('Install jq: https://jqlang.org');
const guide = readFileSync('docs/guides/restore.md', 'utf8');
const [, filter = ''] = /jq -s '(.*)' restored\.json present\.json/.exec(guide) ?? [];
const totalKey = { pk: 'all', sk: 'total' };

describe('"Restore from a backup"', () => {
  const damages = {
    cancelled: (shop: Shop) => shop.lanekeeper('jobs cancel report damaged'),
    deleted: (shop: Shop) => deleteJob(shop, 'report', 'damaged'),
    async erased(shop: Shop) {
      await damages.cancelled(shop);
      await shop.local.clock.advance(minutes(1));
      await shop.lanekeeper('jobs erase report damaged --reason mistake');
    },
  };

  it.each(['cancelled', 'deleted', 'erased'] as const)(
    'finishes a job that was %s, with its child, file and notification, and repeats no other work',
    async (damage) => {
      const { shop, report, page, steps, successes } = startReports();
      const { jobs, clock } = shop.local;
      const approve = (key: string) =>
        jobs.notify(report, key, { name: 'approval', id: 'review-1', data: null });
      await jobs.submit(report, { key: 'damaged', input: 'ada' });
      await jobs.submit(report, { key: 'later', input: 'ada' });
      await jobs.submit(report, { key: 'healthy', input: 'bob' });
      await clock.advance(minutes(5));
      const backup = await backUp(shop);
      for (const key of ['damaged', 'later', 'healthy']) await approve(key);
      await damages[damage](shop);
      // The group runs empty, and the function `cleanup` deletes the file of a cancelled job.
      await clock.advance(days(2));
      const children = await jobs.list(page, { status: 'cancelled' }).toArray();
      const ids = [createJobId('report', 'damaged'), ...children.map(({ id }) => id)];

      await restore(shop, backup, ids, () => approve('damaged'));
      // The restored job leads its group again, so a new one waits.
      await jobs.submit(report, { key: 'next', input: 'ada' });
      await approve('next');
      expect(await jobs.get(report, 'next')).toMatchObject({ status: 'waiting' });
      await clock.advance(days(3));

      for (const key of ['damaged', 'later', 'healthy']) {
        const job = await jobs.get(report, key);
        assert(job?.status === 'succeeded' && job.file, `the job "${key}" is ${job?.status}`);
        expect(String(await buffer(job.file.open()))).toBe(`report ${key}`);
        expect(steps.get(key)).toEqual(['write', 'render', 'send']);
      }
      expect(successes).toEqual(['healthy', 'later', 'damaged', 'next']);
      expect(shop.local.row('totals', totalKey)).toMatchObject({ count: 4 });
    },
  );

  it('against the advice: lets a healthy job wait again for its approval if it is restored', async () => {
    const { shop, report } = startReports();
    const { jobs, clock } = shop.local;
    await jobs.submit(report, { key: 'healthy', input: 'bob' });
    await clock.advance(hours(1));
    const backup = await backUp(shop);
    await jobs.notify(report, 'healthy', { name: 'approval', id: 'review-1', data: null });
    await clock.advance(minutes(1));
    expect(await jobs.get(report, 'healthy')).toMatchObject({ status: 'succeeded' });

    await restore(shop, backup, [createJobId('report', 'healthy')]);
    await clock.advance(hours(1));

    expect(await jobs.get(report, 'healthy')).toMatchObject({ waitsFor: ['approval'] });
  });

  it('has the real id of order-1', () => {
    expect(guide).toContain(createJobId('purchase', 'order-1'));
  });

  it.each([
    ['announces the success of order-1', true, ['order-1']],
    ['against the advice: has that success skipped if only the old row is copied', false, []],
  ])('%s', async (_, merges, expected) => {
    const purchase = loadPurchase();
    const { consumers, successes } = defineConsumers(purchase);
    const shop = startShop([purchase], consumers);
    const partner = startPartner();
    partner.lostAnswers.add('shipments');
    await shop.local.jobs.submit(purchase, { key: 'order-1', input: order });
    await shop.local.clock.advance(minutes(1));
    const backup = await backUp(shop);
    await shop.operate('jobs cancel purchase order-1');
    partner.lostAnswers.clear();

    // Without a present row, the merge has only the old one.
    if (!merges) await deleteJob(shop, 'purchase', 'order-1');
    await restore(shop, backup, [createJobId('purchase', 'order-1')]);
    await shop.local.clock.advance(hours(1));

    expect(await shop.local.jobs.get(purchase, 'order-1')).toMatchObject({ status: 'succeeded' });
    expect(successes).toEqual(expected);
  });

  it('needs --as restore for a job that was cancelled and then deleted', async () => {
    const payout = defineJob({
      name: 'payout',
      input: z.null(),
      run: (job) => job.sleep('hold', minutes(20)),
    });
    const { consumers, heard, successes } = defineConsumers(payout);
    const shop = startShop([payout], consumers);
    const { jobs, clock } = shop.local;
    await jobs.submit(payout, { key: 'a', input: null });
    await clock.advance(minutes(5));
    const backup = await backUp(shop);
    await jobs.cancel(payout, 'a');
    await clock.advance(minutes(5));
    await deleteJob(shop, 'payout', 'a');
    await restore(shop, backup, [createJobId('payout', 'a')]);
    await clock.advance(hours(1));
    expect(successes).toEqual([]);

    await shop.lanekeeper(
      'outbox replay payout a --since 2026-01-01T00:20Z --for ledger --as restore',
    );
    await clock.advance(hours(1));

    expect(successes).toEqual(['a']);
    expect(heard).toEqual(['a payout.cancelled', 'a payout.succeeded']);
    // The success has the id of the cancel, so the projection has skipped it. The page says to correct that by hand.
    expect(shop.local.row('totals', totalKey)).toBeUndefined();
  });
});

describe('"Restore from a backup", after a bulk cancel beside a consumer that cleans up', () => {
  it.each([
    [
      'charges and ships a refunded order once with a new key',
      'refunded',
      'new key',
      { paid: 1, shipped: 1 },
    ],
    [
      'against the advice: ships a refunded order unpaid if it is restored',
      'refunded',
      'restore',
      { paid: 0, shipped: 1 },
    ],
    [
      'repeats nothing of a shipped order if it is restored',
      'shipped',
      'restore',
      { paid: 1, shipped: 1 },
    ],
    [
      'against the advice: ships a shipped order again with a new key',
      'shipped',
      'new key',
      { paid: 2, shipped: 2 },
    ],
  ] as const)('%s', async (_, state, repair, expected) => {
    const shop = startPurchases();
    const { local, partner, purchase } = shop;
    if (state === 'shipped') partner.lostAnswers.add('shipments');
    else partner.refusals.set('shipments', 503);
    await local.jobs.submit(purchase, { key: 'order-1', input: order });
    await local.clock.advance(minutes(1));
    const backup = await backUp(shop);
    await shop.lanekeeper('jobs cancel purchase --since 1d --yes');
    await local.clock.advance(hours(1));
    partner.lostAnswers.clear();
    partner.refusals.clear();

    if (repair === 'restore') await restore(shop, backup, [createJobId('purchase', 'order-1')]);
    else await local.jobs.submit(purchase, { key: 'order-1-again', input: order });
    await local.clock.advance(days(3));

    expect(await local.jobs.list(purchase, { status: 'succeeded' }).toArray()).toHaveLength(1);
    expect(partner.count()).toEqual(expected);
  });

  it('restores a parent without its refunded child, and retries that child from its charge', async () => {
    const purchase = loadPurchase();
    const basket = defineJob({
      name: 'basket',
      input: z.null(),
      uses: [purchase],
      async run(job) {
        await job.call('first', purchase, { input: order });
        await job.sleep('pause', minutes(10));
        await job.call('second', purchase, { input: order });
      },
    });
    const shop = startPurchases(purchase, [basket]);
    const { local, partner, lanekeeper } = shop;
    await local.jobs.submit(basket, { key: 'a', input: null });
    await local.clock.advance(minutes(5));
    partner.refusals.set('shipments', 503);
    await local.clock.advance(minutes(10));
    const backup = await backUp(shop);
    await lanekeeper('jobs cancel basket --since 1d --yes');
    await local.clock.advance(hours(1));
    partner.refusals.clear();
    const [child] = await local.jobs.list(purchase, { status: 'cancelled' }).toArray();

    await restore(shop, backup, [createJobId('basket', 'a')]);
    await local.clock.advance(minutes(10));
    await lanekeeper(`jobs retry ${child?.id} --from charge --force --yes`);
    await local.clock.advance(minutes(10));
    await lanekeeper('jobs retry basket --error child-failed --yes');
    await local.clock.advance(days(3));

    expect(await local.jobs.get(basket, 'a')).toMatchObject({ status: 'succeeded' });
    expect(partner.count()).toEqual({ paid: 2, shipped: 2 });
  });
});

/** A report runs in its customer's group. It writes a file, waits for a child, and is sent after an approval. */
function startReports() {
  const steps = new Map<string, string[]>();
  const record = (key: string, step: string) =>
    void steps.set(key, [...(steps.get(key) ?? []), step]);
  const page = defineJob({
    name: 'page',
    input: z.string(),
    async run(job) {
      await job.sleep('prepare', minutes(20));
      await job.step('render', () => record(job.input, 'render'));
    },
  });
  const report = defineJob({
    name: 'report',
    input: z.string(),
    group: (customer) => customer,
    notifications: { approval: z.null() },
    uses: [page],
    async run(job) {
      const file = await job.step('write', () => {
        record(job.key, 'write');
        return job.writeFile('report.txt', `report ${job.key}`, { contentType: 'text/plain' });
      });
      await job.call('page', page, { input: job.key });
      if (await job.waitFor('approval', { timeout: days(1) }))
        await job.step('send', () => record(job.key, 'send'));
      return job.complete({ file });
    },
  });
  const { consumers, successes } = defineConsumers(report);
  return { shop: startShop([report, page], consumers), report, page, steps, successes };
}

/** `ledger` lists the events that it hears, and `overview` counts the successes in the table `totals`. */
function defineConsumers(events: Job) {
  const heard: string[] = [];
  const successes: string[] = [];
  const ledger = defineConsumer({
    name: 'ledger',
    events,
    async handle({ type, job }) {
      heard.push(`${job.key} ${type}`);
      if (type.endsWith('.succeeded')) successes.push(job.key);
    },
  });
  const total = deltaProjection({
    name: 'total',
    events,
    table: 'totals',
    change: ({ type }) =>
      type.endsWith('.succeeded')
        ? { kind: 'add', key: totalKey, add: { count: 1 } }
        : { kind: 'skip' },
  });
  const overview = defineConsumer({ name: 'overview', events, projections: [total] });
  return { consumers: [ledger, overview], heard, successes };
}

/** Deletes a job's row, and the rows that list its children. */
async function deleteJob({ parts: { store } }: Shop, name: string, key: string) {
  const rows = store
    .rawRows('jobs')
    .filter(({ pk }) => String(pk).includes(createJobId(name, key)));
  await store.commit(
    rows.map((row) => ({ table: 'jobs', key: toKey(row), when: [], kind: 'delete' })),
  );
}

const toKey = ({ pk, sk }: Partial<Row>) => ({ pk: String(pk), sk: String(sk) });

type Backup = Awaited<ReturnType<typeof backUp>>;

/** Stands in for the restored table, and for the bucket's old versions. */
async function backUp({ parts: { store, bucket } }: Shop) {
  const files = bucket.keys('results/').map(async (key) => ({
    info: (await bucket.head(key)) ?? assert.fail(`${key} is missing`),
    body: await buffer(bucket.open(key)),
  }));
  return { rows: structuredClone(store.rawRows('jobs')), files: await Promise.all(files) };
}

/** Follows the page's steps for the jobs with these ids. */
async function restore(
  shop: Shop,
  backup: Backup,
  ids: readonly string[],
  repeatNotifications?: () => Promise<unknown>,
) {
  const { local, parts, lanekeeper } = shop;
  const queues = [...parts.queueWorkers.keys()];
  const downtime = minutes(10);
  for (const queue of queues) await lanekeeper(`queues pause ${queue}`);
  local.faults.outage('stream', downtime);
  local.faults.outage('timer', downtime);

  for (const id of ids) await copyJob(shop, backup, id);
  await lanekeeper('reindex');
  for (const { info, body } of backup.files)
    if (ids.some((id) => info.key.startsWith(`results/${id}/`)))
      await parts.bucket.create(info.key, Readable.from([body]), info);
  await repeatNotifications?.();

  await local.clock.advance(downtime);
  for (const queue of queues) await lanekeeper(`queues resume ${queue}`);
}

async function copyJob({ parts: { store } }: Shop, backup: Backup, id: string) {
  const isThisJob = (row: Row) => isJobRow(row) && row['id'] === id;
  const job = runFilter(backup.rows.find(isThisJob), store.rawRows('jobs').find(isThisJob));
  const lists = backup.rows.filter(({ pk }) => String(pk).startsWith(`children#${id}#`));
  for (const { pk, sk, ...fields } of [job, ...lists])
    await store.commit([{ table: 'jobs', key: toKey({ pk, sk }), when: [], kind: 'put', fields }]);
}

/** Runs the page's `jq` on two rows in DynamoDB's JSON. For a missing row, `get-item --query Item` prints `null`. */
function runFilter(restored: Row | undefined, present: Row | undefined): Row {
  const files = [restored, present].map((row) => JSON.stringify(row ? marshall(row) : null));
  const output = execFileSync(jq, ['-s', filter], { input: files.join('\n'), encoding: 'utf8' });
  return unmarshall(JSON.parse(output));
}
