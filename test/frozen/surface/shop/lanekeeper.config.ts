import { defineConfig } from 'lanekeeper';
import {
  imports,
  invoice,
  mailer,
  monthEnd,
  orders,
  postgres,
  thumbnail,
  totals,
  uploads,
  video,
} from './definitions.ts';
import { padding } from './padding.ts';

const jobs = [invoice, thumbnail, video, monthEnd];
const queues = [orders, uploads, imports];
const consumers = [mailer, totals];

// The variable NAMES says how many jobs, queues and consumers the config should have in total.
const missing = Number(process.env['NAMES'] ?? 0) - jobs.length - queues.length - consumers.length;
const extraJobs = padding.filter((_, index) => index < missing);

export default defineConfig({ jobs: [...jobs, ...extraJobs], queues, consumers, postgres });
