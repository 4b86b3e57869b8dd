import { pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { startLocal } from '../../lib/local/index.ts';
import { stepsJob } from '../jobs/steps/helpers.ts';

it('keeps the local clock still while a job computes in the thread pool', async () => {
  const job = stepsJob(async () => {
    const start = local.clock.now();
    await promisify(pbkdf2)('secret', 'salt', 2_000_000, 32, 'sha512');
    return local.clock.now() - start;
  });
  await using local = await startLocal({ jobs: [job] });
  await local.jobs.submit(job, { key: 'a', input: null });

  await local.runUntilIdle();

  expect(await local.jobs.get(job, 'a')).toMatchObject({ output: 0, generation: 1 });
});
