import assert from 'node:assert/strict';
import * as v from 'valibot';
import { milliseconds } from '../../lib/core/time.ts';
import { defineJob, seconds } from '../../lib/index.ts';
import { assembleParts } from '../../lib/local/assemble.ts';
import { createRandom } from '../../lib/local/simulation/plan.ts';
import { startEnvironment } from '../../lib/local/start-local.ts';

interface Case {
  readonly jobSeconds: number;
  /** The time between two submissions of the backlog. */
  readonly gapMs: number;
  /** The function's `maxConcurrency`. @default 50 */
  readonly invocations?: number;
}

/** Returns the simulated seconds from the submission of another customer's 10 jobs until the last of them has succeeded. */
export async function runBehindBacklog(
  { jobSeconds, gapMs, invocations = 50 }: Case,
  concurrency: number | undefined,
  backlog: number,
): Promise<number> {
  const job = defineJob({
    name: 'report',
    input: v.string(),
    ...(concurrency && { limit: { key: (customer: string) => customer, concurrency } }),
    run: async () => {},
  });
  const random = createRandom(1);
  const hooks = {
    latency: () => milliseconds(5 + 10 * random.fraction()),
    jobDelay: () => seconds(jobSeconds),
  };
  await using local = startEnvironment(assembleParts({ jobs: [job], workers: invocations }, hooks));
  for (let index = 0; index < backlog; index++) {
    await local.jobs.submit(job, { key: `busy-${index}`, input: 'busy' });
    if (gapMs > 0) await local.clock.advance(milliseconds(gapMs));
  }

  const start = local.clock.now();
  const ids = new Set<string>();
  for (let index = 0; index < 10; index++) {
    const result = await local.jobs.submit(job, { key: `quiet-${index}`, input: 'quiet' });
    assert(result.created);
    ids.add(result.id);
  }
  for (;;) {
    await local.clock.advance(seconds(1));
    const tenth = local.telemetry('job-succeeded').filter((event) => ids.has(event.job))[9];
    if (tenth !== undefined) return (tenth.at - start) / 1_000;
  }
}
