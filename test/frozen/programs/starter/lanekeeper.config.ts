import { defineConfig } from 'lanekeeper';
import { orders } from './functions/orders.ts';
import { receipt } from './functions/receipt.ts';

/** The stack deploys what is listed here. The tests and `lanekeeper dev` run it too. */
export default defineConfig({
  queues: [orders],
  jobs: [receipt],
  // This file wraps the handler of each queue and job.
  wrap: 'functions/middleware.ts',
});
