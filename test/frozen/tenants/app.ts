// An app whose jobs belong to shops. One of its jobs is debounced, and is also submitted through PostgreSQL.

import type { PGlite } from '@electric-sql/pglite';
import { days, defineJob, minutes, seconds } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { createPostgres, fromPglite } from 'lanekeeper/postgres';
import * as z from 'zod';

/** Has no setting `tenant`, and inherits its parent's tenant. */
const page = defineJob({
  name: 'page',
  input: z.null(),
  async run(job) {
    const file = await job.writeFile('page.txt', 'a page', { contentType: 'text/plain' });
    return job.complete({ file });
  },
});

export const report = defineJob({
  name: 'report',
  input: z.object({ shop: z.string() }),
  tenant: ({ shop }) => shop,
  uses: [page],
  async run(job) {
    await job.call('page', page, { input: null });
  },
});

export const order = defineJob({
  name: 'order',
  input: z.object({ shop: z.string() }),
  tenant: ({ shop }) => shop,
  group: { key: ({ shop }) => shop, onFailure: 'block' },
  run: (job) => job.sleep('delivery', days(5)),
});

/** All shops have the same debounce key. */
export const index = defineJob({
  name: 'index',
  input: z.object({ shop: z.string(), version: z.number() }),
  tenant: ({ shop }) => shop,
  debounce: {
    key: () => 'catalog',
    version: ({ version }) => version,
    quiet: seconds(30),
    maxWait: minutes(5),
  },
  run: async ({ input }) => input.version,
});

export const allJobs = [page, report, order, index];

export const update = (shop: string, version: number) => ({
  key: `${shop}:${version}`,
  input: { shop, version },
});

export const action = (tenant: string, action: 'close' | 'erase' | 'reopen') => ({
  key: `${action}:${tenant}`,
  input: { tenant, action },
});

export const connect = (database: PGlite) =>
  createPostgres({ connect: () => fromPglite(database) }, onAws());
