import { defineConfig } from '../../../lib/index.ts';
import { child, fragile, listener, orders, parent, parking, task } from './definitions.ts';

export default defineConfig({
  jobs: [task, fragile, parent, child],
  queues: [orders, parking],
  consumers: [listener],
});
