// A service that does all that `uses` and `grantSubmit` allow.

import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { partSize } from '../../../../lib/aws/s3/s3-upload.ts';
import {
  allowSchedules,
  days,
  declareJob,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  type JobClient,
  minutes,
  permanent,
} from '../../../../lib/index.ts';
import type { ScheduleClient } from '../../../../lib/jobs/definition/schedules-api.ts';
import { postgres } from './database.ts';

const item = v.object({ id: v.string(), count: v.number() });
export const stock = defineTable({ name: 'stock', item, partitionKey: 'id' });
export const prices = defineTable({ name: 'prices', item, partitionKey: 'id' });

const plainText = { contentType: 'text/plain' };

export const label = defineJob({
  name: 'label',
  input: v.object({ order: v.string(), text: v.string() }),
  group: ({ order }) => order,
  limit: { name: 'printer', concurrency: 2 },
  notifications: { printed: v.null() },
  async run(job) {
    if (job.input.text.startsWith('wrong')) throw permanent('text-wrong', 'correct the text');
    await job.waitFor('printed', { timeout: days(1) });
    const file = await job.writeFile('label.txt', job.input.order, plainText);
    return job.complete({ file });
  },
});

/** Both texts are too long for the job's row. */
const createInput = (order: string, word: 'wrong' | 'right') => ({
  order,
  text: word.repeat(4_000),
});

/** Requests a label that fails, and one that waits. */
export const requestLabels = (key: string) =>
  [
    { key, input: createInput(key, 'wrong') },
    { key: `${key}-spare`, input: createInput(key, 'right') },
  ] as const;

type LabelClient = Pick<JobClient<typeof label>, 'cancel' | 'get' | 'list' | 'notify' | 'retry'>;

/** Lists the labels of {@link requestLabels}, cancels the second, and makes the first succeed. */
export async function operate(jobs: LabelClient, key: string): Promise<void> {
  const filters = [
    {},
    { group: key },
    { status: 'waiting' },
    { status: 'running' },
    { status: 'failed' },
  ] as const;
  for (const filter of filters) await jobs.list(label, filter).toArray();
  await jobs.cancel(label, `${key}-spare`, { force: true });
  while ((await jobs.get(label, key))?.status !== 'failed') await sleep(200);
  await jobs.retry(label, key, { input: createInput(key, 'right') });
  await jobs.notify(label, key, { name: 'printed', id: key, data: null });
}

const twoParts = new Uint8Array(partSize + 1);

async function* breakOff() {
  yield twoParts;
  throw new Error('the source breaks off');
}

/** A job without a group or a limit, whose callers send the job's message themselves. */
export const chore = defineJob({
  name: 'chore',
  input: v.null(),
  sharedQueue: 'chores',
  run: async () => {},
});

const digestDeclaration = declareJob({
  name: 'digest',
  input: v.string(),
  tenant: (tenant) => tenant,
  dynamicSchedules: allowSchedules({ overlap: 'skip' }),
});

/** A job whose run removes the schedule with its tenant's name. */
export const digest = defineJob(digestDeclaration, {
  sharedQueue: 'chores',
  run: async (job) => job.complete({ writes: [{ unschedule: digestDeclaration, key: job.input }] }),
});

const yearly = { cron: '0 0 1 1 *', input: 'beta' };

/** Saves, finds and removes a schedule. */
export async function useSchedule(jobs: ScheduleClient<typeof digest>, key: string): Promise<void> {
  await jobs.schedule(digest, { key, ...yearly });
  for (const filter of [{}, { tenant: yearly.input }]) {
    const schedules = await jobs.listSchedules(digest, filter).toArray();
    if (!schedules.some((each) => each.key === key)) throw new Error(`${key} is not listed`);
  }
  await jobs.unschedule(digest, key);
}

export const order = defineJob({
  name: 'order',
  input: v.string(),
  timeout: minutes(4),
  uses: [stock, prices.readOnly, label, digest, postgres],
  async run(job) {
    const key = { id: job.input };
    await job.tables.get(prices, key);
    await job.tables.query(prices, key).toArray();
    await job.tables.scan(prices).toArray();
    const [first, spare] = requestLabels('of-job');
    await job.commit('reserve', [
      { put: stock, item: { ...key, count: 1 } },
      { check: stock, key: { id: 'closed' }, when: 'absent' },
      { delete: stock, key: { id: 'old' } },
      { submit: label, ...first },
      { schedule: digest, key: 'of-commit', ...yearly },
    ]);
    await postgres.wake();
    await job.submit('spare', label, spare);
    await job.step('upload', async () => {
      await job.writeFile('broken.txt', breakOff(), plainText).catch(() => {});
      await job.writeFile('large.txt', Readable.from([twoParts]), plainText);
    });
    await job.step('operate', () => operate(job.jobs, 'of-job'));
    await job.step('schedules', async () => {
      for (const filter of [{}, { tenant: yearly.input }])
        await job.jobs.listSchedules(digest, filter).toArray();
    });
    return job.complete({ writes: [{ update: stock, key, add: { count: 1 } }] });
  },
});

export const webhooks = defineQueue({
  name: 'webhooks',
  schema: v.string(),
  inbox: true,
  timeout: minutes(4),
  uses: [stock, order, label, digest, postgres],
  async handle({ body }, { jobs, tables, done }) {
    await tables.get(stock, { id: body });
    await tables.query(stock, { id: body }).toArray();
    await tables.scan(stock).toArray();
    await postgres.wake();
    for (const request of requestLabels('of-queue')) await jobs.submit(label, request);
    await operate(jobs, 'of-queue');
    await useSchedule(jobs, 'of-queue');
    const printed = await jobs.wait(label, 'of-queue', { timeout: minutes(3) });
    if (printed.status === 'succeeded' && printed.file) await text(printed.file.open());
    await jobs.submit(order, { key: body, input: body });
    return done({
      writes: [
        { put: stock, item: { id: 'webhook', count: 1 } },
        { delete: stock, key: { id: 'gone' } },
        { check: stock, key: { id: 'closed' }, when: 'absent' },
        { submit: label, key: 'of-write', input: createInput('of-write', 'right') },
        { schedule: digest, key: 'of-write', ...yearly },
      ],
    });
  },
});

export const report = defineJob({
  name: 'report',
  input: v.string(),
  limit: { concurrency: 1 },
  schedules: {
    often: { cron: '* * * * *', input: 'x'.repeat(20_000), overlap: 'queue' },
    // The runs of this schedule have no group, so they go straight to the limit.
    alone: { cron: '* * * * *', input: 'x', overlap: 'skip' },
  },
  run: async () => {},
});

export const returns = defineQueue({
  name: 'returns',
  schema: v.string(),
  async handle({ body }) {
    if (body === 'large') throw permanent('too-large', 'the desk takes only small parcels');
  },
});

export const audit = defineConsumer({ name: 'audit', events: [label], handle: async () => {} });
