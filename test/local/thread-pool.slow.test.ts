import { pbkdf2 } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { startLocal } from '../../lib/local/index.ts';
import { stepsJob } from '../jobs/steps/helpers.ts';

/** Stops the main thread without using the CPU, as a loaded machine does. */
const stall = (duration: number) =>
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, duration);

it.each([
  { machine: 'idle', rounds: 1, iterations: 2_000_000, stallTime: 0 },
  { machine: 'loaded', rounds: 6, iterations: 50_000, stallTime: 200 },
])(
  'keeps the local clock still while a job computes in the thread pool, if the machine is $machine',
  async ({ rounds, iterations, stallTime }) => {
    const job = stepsJob(async () => {
      const start = local.clock.now();
      for (let round = 0; round < rounds; round++) {
        stall(stallTime);
        await promisify(pbkdf2)('secret', 'salt', iterations, 32, 'sha512');
      }
      return local.clock.now() - start;
    });
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, { key: 'a', input: null });

    await local.runUntilIdle();

    expect(await local.jobs.get(job, 'a')).toMatchObject({ output: 0, generation: 1 });
  },
);

it('notices the work that the thread pool does while the main thread gets no CPU', async () => {
  const job = stepsJob(async () => {
    const start = local.clock.now();
    for (let round = 0; round < 20; round++) {
      const hashing = promisify(pbkdf2)('secret', 'salt', 30_000, 32, 'sha512');
      stall(100);
      await hashing;
      // The pool gets no CPU either for a moment. Node.js doesn't list this timer, so it is no sign of work.
      await setTimeout(20, undefined, { ref: false });
    }
    return local.clock.now() - start;
  });
  await using local = await startLocal({ jobs: [job] });
  await local.jobs.submit(job, { key: 'a', input: null });

  await local.runUntilIdle();

  expect(await local.jobs.get(job, 'a')).toMatchObject({ output: 0, generation: 1 });
});
