import { relative } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import config from '../../../vitest.config.ts';

const folder = process.env['MUTATED_FOLDER'];

/** A mutant's run ends at its first failure. So start with the file that caught the last mutant, and go on with the quickest. */
class QuickFailuresFirst extends BaseSequencer {
  /** Vitest remembers only the last duration, which is zero for a file that it skipped after a failure. */
  readonly #longestDurations = new Map<string, number>();

  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return files.toSorted((a, b) => this.#rank(a) - this.#rank(b));
  }

  #rank({ project, moduleId }: TestSpecification): number {
    const key = `${project.name}:${relative(this.ctx.config.root, moduleId)}`;
    const last = this.ctx.cache.getFileTestResults(key);
    const duration = Math.max(last?.duration ?? 0, this.#longestDurations.get(key) ?? 0);
    this.#longestDurations.set(key, duration);
    return last?.failed ? 0 : duration;
  }
}

/** The tests that run for each mutant: the fast ones of the folder that `main.ts` is mutating, of the engine and of the guarantees. */
export default defineConfig({
  ...config,
  test: {
    include: [
      ...[folder, 'jobs/scenarios', 'jobs/children', 'guarantees'].map(
        (name) => `test/${name}/**/*.test.ts`,
      ),
      // This file tests `stopsGroup` in run-batch.ts, which only queues set.
      'test/queues/redelivery.test.ts',
    ],
    exclude: [
      // These need a server.
      '**/*.{aws,browser,emulator,postgres}.test.ts',
      // Four slow files stay. They take a few seconds each, and some rules have no other test.
      '**/!(rates|receives|unfinished-reconciling|freeze-at-every-step).slow.test.ts',
    ],
    isolate: false,
    bail: 1,
    setupFiles: 'test/support/setup.ts',
    sequence: { sequencer: QuickFailuresFirst },
    // A timeout counts as a killed mutant, so a busy machine must not cause one.
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
