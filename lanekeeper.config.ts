import { defineConfig } from 'lanekeeper';
import { catalogue } from './functions/export/catalogue.ts';
import { exportJob } from './functions/export/job.ts';

export default defineConfig({
  jobs: [exportJob],
  consumers: [catalogue],
  wrap: 'functions/export/wrap.ts',
});
