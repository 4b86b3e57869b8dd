import { defineConfig } from 'lanekeeper';
import { audit, first, second, third } from './definitions.ts';

/** The stack whose costs page.ts calculates. It sets `THIRD_JOB` for the rows with one more job. */
export default defineConfig({
  jobs: process.env['THIRD_JOB'] ? [first, second, third] : [first, second],
  consumers: [audit],
});
