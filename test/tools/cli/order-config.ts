import { defineConfig } from '../../../lib/index.ts';
import { orderJob } from '../../support/order-job.ts';

export const order = orderJob(async () => ({ id: 'payment-7' }));

// biome-ignore lint/style/noDefaultExport: the command line loads a config's default export.
export default defineConfig({ jobs: [order] });
