import { defineConfig } from 'lanekeeper';
import { greet } from './functions/greet.ts';

/** The stack deploys these jobs. The tests, `lanekeeper console --config` and `lanekeeper dev` run them too. */
export default defineConfig({ jobs: [greet] });
