import * as v from 'valibot';
import {
  defineConfig,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
} from '../../../../lib/index.ts';
import { createPostgres } from '../../../../lib/postgres/index.ts';
import { createTestBackend } from '../../../support/backend.ts';

const job = { input: v.string(), async run() {} };
const handler = { schema: v.string(), async handle() {} };

const notes = defineTable({
  name: 'notes',
  item: v.object({ id: v.string() }),
  partitionKey: 'id',
});
const postgres = createPostgres(
  {
    connect: () => Promise.reject(new Error('nothing must connect')),
    targets: { orders: v.string(), warehouse: v.string() },
  },
  createTestBackend(),
);

const child = defineJob({ ...job, name: 'child', limit: { name: 'bank', concurrency: 1 } });
const parent = defineJob({ ...job, name: 'parent', group: String, uses: [child, notes] });
const render = defineJob({ ...job, name: 'render', runOn: 'container' });
const welcome = defineJob({ ...job, name: 'welcome', sharedQueue: 'mail' });
const remind = defineJob({
  ...job,
  name: 'remind',
  sharedQueue: 'mail',
  schedules: { daily: { cron: '@daily', input: '' } },
});

export default defineConfig({
  jobs: [child, parent, render, welcome, remind],
  queues: [
    defineQueue({ ...handler, name: 'orders', uses: [postgres, parent] }),
    defineQueue({ ...handler, name: 'uploads', fifo: false, runOn: 'container' }),
  ],
  consumers: [defineConsumer({ name: 'audit', events: parent, async handle() {} })],
  postgres,
});
