import { defineConfig } from 'lanekeeper';
import { greet } from './functions/greet.ts';

/** The stack deploys these jobs. The tests and `lanekeeper dev` run them too. */
export default defineConfig({ jobs: [greet] });
