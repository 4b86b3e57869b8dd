import { defineConfig } from 'lanekeeper';
import { checkout, refund, undo } from './checkout.ts';
import { postgres } from './db.ts';

export default defineConfig({ postgres, jobs: [checkout, refund], consumers: [undo] });
