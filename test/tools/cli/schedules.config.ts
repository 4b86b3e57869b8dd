// A job with dynamic schedules, for the tests of the command line and the console.

import * as z from 'zod';
import { allowSchedules, defineConfig, defineJob, minutes } from '../../../lib/index.ts';

export const backup = defineJob({
  name: 'backup',
  input: z.object({ shop: z.string(), note: z.string().optional() }),
  tenant: ({ shop }) => shop,
  dynamicSchedules: allowSchedules({ overlap: 'skip', catchUp: minutes(10) }),
  async run() {},
});

export default defineConfig({ jobs: [backup] });
