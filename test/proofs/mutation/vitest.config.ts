import { defineConfig } from 'vitest/config';
import config from '../../../vitest.config.ts';

const folder = process.env['MUTATED_FOLDER'];

/** The tests that run for each mutant: the fast ones of the folder that `main.ts` is mutating, of the engine and of the guarantees. */
export default defineConfig({
  ...config,
  test: {
    include: [folder, 'jobs/scenarios', 'jobs/children', 'guarantees'].map(
      (name) => `test/${name}/**/*.test.ts`,
    ),
    // These slow files take a few seconds each, and some rules have no other test.
    exclude: ['**/!(rates|receives|unfinished-follow-ups|freeze-at-every-step).slow.test.ts'],
    isolate: false,
    // A timeout counts as a killed mutant, so a busy machine must not cause one.
    testTimeout: 10_000,
    hookTimeout: 10_000,
  },
});
