import { defineConfig } from '../../../lib/index.ts';
import { label, order, report, webhooks } from './definitions.ts';

export default defineConfig({ jobs: [label, order, report], queues: [webhooks] });
