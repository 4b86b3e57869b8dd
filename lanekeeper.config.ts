import { defineConfig } from 'lanekeeper';
import { catalogue } from './functions/export/catalogue.ts';
import { exportJob } from './functions/export/job.ts';
import { requests } from './functions/export/queue.ts';
import { payout } from './functions/payouts/payout.ts';

export default defineConfig({
  queues: [requests],
  jobs: [exportJob, payout],
  consumers: [catalogue],
  wrap: 'functions/middleware.ts',
});
