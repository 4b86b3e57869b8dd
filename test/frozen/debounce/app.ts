// An app with a debounced job, which starts at most once an hour and is also submitted through PostgreSQL.

import type { PGlite } from '@electric-sql/pglite';
import { days, defineJob, hours, minutes, seconds } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { createPostgres, fromPglite } from 'lanekeeper/postgres';
import * as z from 'zod';

export const index = defineJob({
  name: 'index',
  input: z.object({ id: z.string(), version: z.number(), isBroken: z.boolean().optional() }),
  debounce: {
    key: ({ id }) => id,
    version: ({ version }) => version,
    quiet: seconds(30),
    maxWait: minutes(5),
  },
  limit: { key: ({ id }) => id, rate: { count: 1, per: hours(1) } },
  retention: days(30),
  retry: { maxAttempts: 1 },
  async run({ input }) {
    if (input.isBroken) throw new Error('the product is broken');
    return input.version;
  },
});

export const update = (id: string, version: number) => ({
  key: `${id}:${version}`,
  input: { id, version },
});

export const connect = (database: PGlite) =>
  createPostgres({ connect: () => fromPglite(database) }, onAws());
