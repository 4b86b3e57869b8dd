import { defineConfig } from '../../../../lib/index.ts';
import * as chores from './chores.ts';
import { postgres } from './database.ts';
import { audit, chore, digest, label, order, report, returns, webhooks } from './definitions.ts';

export default defineConfig({
  postgres,
  jobs: [
    label,
    order,
    report,
    chore,
    digest,
    ...Object.values(chores).filter((job) => job !== undefined),
  ],
  queues: [webhooks, returns],
  consumers: [audit],
});
