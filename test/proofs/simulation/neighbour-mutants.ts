import type { Mutants } from './mutants.ts';

/** Deliberate bugs by which healthy work pays for other work. */
export const neighbourMutants: Mutants = {
  // The messages behind a failed one always return together, and use up their receives.
  'later-messages-return-together': [
    { file: 'lib/batch/receives.ts', find: 'Math.floor(gap / seconds(1))', replace: '0' },
  ],

  // A message starts as long as any time is left.
  'work-starts-without-time': [
    { file: 'lib/core/invocation/pace.ts', find: 'this.#longest <= remaining', replace: 'true' },
  ],

  // The jobs of a crash run together again.
  'crashed-job-not-isolated': [
    { file: 'lib/jobs/engine/messages.ts', find: 'job.crashes > 0', replace: 'false' },
  ],
};
