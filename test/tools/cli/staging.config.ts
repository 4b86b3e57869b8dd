import * as z from 'zod';
import { defineConfig, defineJob, seconds } from '../../../lib/index.ts';

export const common = { input: z.object({}), run: async () => {} };
export const limit = { concurrency: 2, rate: { count: 3, per: seconds(1) } };
const nightly = { cron: '0 2 * * *', input: {}, overlap: 'queue' } as const;

export default defineConfig({
  jobs: [
    defineJob({ ...common, name: 'plain' }),
    defineJob({ ...common, name: 'grouped', group: () => 'ada' }),
    defineJob({ ...common, name: 'limited', limit }),
    defineJob({ ...common, name: 'scheduled', schedules: { nightly } }),
  ],
});
