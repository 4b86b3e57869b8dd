import { defineConfig } from 'lanekeeper';
import { postgres } from './db.ts';
import { greet } from './greet.ts';
import { invoice } from './invoice.ts';
import { orders } from './orders.ts';

export default defineConfig({ postgres, jobs: [invoice, greet], queues: [orders] });
