// Every kind of definition, and therefore every kind of resource. The frozen logical ids and Terraform addresses are
// derived from these names, so add to this file, but don't rename anything in it.

import {
  days,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  deltaProjection,
} from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { createPostgres } from 'lanekeeper/postgres';
import * as v from 'valibot';
import { emptyJob, emptyQueue } from '../empty.ts';

const wallets = defineTable({
  name: 'wallets',
  item: v.object({ id: v.string() }),
  partitionKey: 'id',
});

export const invoice = defineJob({ ...emptyJob, name: 'invoice' });
export const thumbnail = defineJob({ ...emptyJob, name: 'thumbnail', sharedQueue: 'small-jobs' });
export const video = defineJob({ ...emptyJob, name: 'video', runOn: 'container' });
export const monthEnd = defineJob({
  ...emptyJob,
  name: 'month-end',
  uses: [wallets],
  retention: days(30),
  schedules: { monthly: { cron: '0 0 1 * *', input: null } },
});

export const orders = defineQueue({ ...emptyQueue, name: 'orders' });
export const uploads = defineQueue({ ...emptyQueue, name: 'uploads', fifo: false });
export const imports = defineQueue({ ...emptyQueue, name: 'imports', runOn: 'container' });

export const mailer = defineConsumer({ name: 'mailer', events: invoice, handle: async () => {} });
export const totals = defineConsumer({
  name: 'totals',
  events: invoice,
  runOn: 'container',
  projections: [
    deltaProjection({
      name: 'total',
      events: invoice,
      table: 'customers',
      change: () => ({ kind: 'skip' }),
    }),
  ],
});

export const postgres = createPostgres(
  { connect: () => Promise.reject(new Error('no database')), targets: { orders: v.null() } },
  onAws(),
);
