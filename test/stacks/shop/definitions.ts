// A service that does all that `uses` and `grantSubmit` allow.

import * as v from 'valibot';
import { days, defineJob, defineQueue, defineTable, type JobClient } from '../../../lib/index.ts';

const item = v.object({ id: v.string(), count: v.number() });
export const stock = defineTable({ name: 'stock', item, partitionKey: 'id' });
export const prices = defineTable({ name: 'prices', item, partitionKey: 'id' });

export const label = defineJob({
  name: 'label',
  input: v.object({ order: v.string(), text: v.string() }),
  group: ({ order }) => order,
  limit: { name: 'printer', concurrency: 2 },
  notifications: { printed: v.null() },
  async run(job) {
    await job.waitFor('printed', { timeout: days(1) });
    const file = await job.writeFile('label.txt', job.input.order, { contentType: 'text/plain' });
    return job.complete({ file });
  },
});

/** The input is too long for the job's row. */
export const requestLabel = (key: string) => ({
  key,
  input: { order: key, text: 'x'.repeat(20_000) },
});

type LabelClient = Pick<JobClient<typeof label>, 'cancel' | 'get' | 'list' | 'notify' | 'retry'>;

/** Lists, cancels, retries and notifies a label that was submitted before. */
export async function operate(jobs: LabelClient, key: string): Promise<void> {
  const filters = [
    {},
    { group: key },
    { status: 'waiting' },
    { status: 'running' },
    { status: 'failed' },
  ] as const;
  for (const filter of filters) await jobs.list(label, filter).toArray();
  await jobs.cancel(label, key, { force: true });
  await jobs.retry(label, key);
  await jobs.notify(label, key, { name: 'printed', id: key, data: null });
  await jobs.get(label, key);
}

export const order = defineJob({
  name: 'order',
  input: v.string(),
  uses: [stock, prices.readOnly, label],
  async run(job) {
    const key = { id: job.input };
    await job.tables.get(prices, key);
    await job.tables.query(prices, key).toArray();
    await job.tables.scan(prices).toArray();
    await job.commit('reserve', [
      { put: stock, item: { ...key, count: 1 } },
      { check: stock, key: { id: 'closed' }, when: 'absent' },
      { delete: stock, key: { id: 'old' } },
      { submit: label, ...requestLabel('of-job') },
    ]);
    await job.step('operate', () => operate(job.jobs, 'of-job'));
    return job.complete({ writes: [{ update: stock, key, add: { count: 1 } }] });
  },
});

export const webhooks = defineQueue({
  name: 'webhooks',
  schema: v.string(),
  inbox: true,
  uses: [stock, order, label],
  async handle({ body }, { jobs, tables, done }) {
    await tables.get(stock, { id: body });
    await jobs.submit(label, requestLabel('of-queue'));
    await operate(jobs, 'of-queue');
    return done({
      writes: [
        { put: stock, item: { id: 'webhook', count: 1 } },
        { submit: order, key: body, input: body },
      ],
    });
  },
});

export const report = defineJob({
  name: 'report',
  input: v.string(),
  limit: { concurrency: 1 },
  schedules: { often: { cron: '* * * * *', input: 'x'.repeat(20_000), overlap: 'queue' } },
  run: async () => {},
});
