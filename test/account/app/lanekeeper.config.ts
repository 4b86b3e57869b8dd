import { defineConfig } from '../../../lib/index.ts';
import { child, fragile, listener, orders, parent, task } from './definitions.ts';

export default defineConfig({
  jobs: [task, fragile, parent, child],
  queues: [orders],
  consumers: [listener],
});
