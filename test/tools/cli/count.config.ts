import { defineConfig } from '../../../lib/index.ts';
import { completeWithInput, countJob } from '../../support/count-job.ts';

export default defineConfig({ jobs: [countJob(completeWithInput)] });
