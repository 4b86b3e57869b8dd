import { defineConfig } from '../../../../lib/index.ts';
import { child, fragile, listener, orders, parent, scheduled, task } from './definitions.ts';

export default defineConfig({
  jobs: [task, fragile, parent, child, scheduled],
  queues: [orders],
  consumers: [listener],
});
