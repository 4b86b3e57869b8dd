import { defineConfig } from 'lanekeeper';
import { orders } from './functions/orders.ts';
import { receipt } from './functions/receipt.ts';

/** The stack deploys what is listed here. The tests and `lanekeeper dev` run it too. */
export default defineConfig({
  queues: [orders],
  jobs: [receipt],
  // This file wraps the deployed handler of each queue and job. `npm test` and `dev` run without it.
  wrap: 'functions/middleware.ts',
});
