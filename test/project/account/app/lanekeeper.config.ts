import { defineConfig } from '../../../../lib/index.ts';
import {
  child,
  counter,
  fragile,
  listener,
  orders,
  owned,
  parent,
  scheduled,
  stalled,
  task,
} from './definitions.ts';

export default defineConfig({
  jobs: [task, fragile, parent, child, scheduled, counter, owned],
  queues: [orders, stalled],
  consumers: [listener],
});
