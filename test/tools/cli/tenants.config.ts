// Jobs with tenants, for the tests of the command line and the console.

import * as z from 'zod';
import { fatal } from '../../../lib/core/failures/failure.ts';
import { defineConfig, defineJob, minutes, seconds } from '../../../lib/index.ts';

const input = z.object({ shop: z.string(), fails: z.boolean().optional() });
const tenant = ({ shop }: { shop: string }) => shop;

async function run(job: { input: z.infer<typeof input> }): Promise<void> {
  if (job.input.fails) throw fatal('broken', 'the other service has refused the job');
}

/** Has a tenant only if it inherits one. */
export const part = defineJob({ name: 'part', input, run });
export const sync = defineJob({ name: 'sync', input, tenant, run });
export const report = defineJob({
  name: 'report',
  input,
  tenant,
  uses: [part],
  group: () => 'all',
  run,
});

/** All tenants use the same debounce key. */
export const index = defineJob({
  name: 'index',
  input: z.object({ shop: z.string(), version: z.number() }),
  tenant,
  debounce: {
    key: () => 'p7',
    version: ({ version }) => version,
    quiet: seconds(30),
    maxWait: minutes(5),
  },
  async run() {},
});

export const jobs = [sync, report, index, part];

export default defineConfig({ jobs });
