// Submits one burst of updates in memory, on a simulated clock, and counts what it costs.

import { type Job, minutes, seconds } from 'lanekeeper';
import { milliseconds } from '../../lib/core/time.ts';
import { startMetered } from '../../test/jobs/scenarios/helpers.ts';
import { type ContestantName, contestants } from './contestants.ts';

export interface Burst {
  readonly size: number;
  readonly arrival: 'a second apart' | 'simultaneous';
  /** Chooses the order of the versions. */
  readonly seed: number;
}

export interface BurstResult {
  /** DynamoDB's write units for each submission, including those of the indexes. */
  readonly writeUnits: number;
  /** The requests to DynamoDB for each submission. */
  readonly requests: number;
  readonly runs: number;
  readonly endsAtNewest: boolean;
  /** The seconds from the return of the last submission until the last run. */
  readonly delay: number;
}

/** The latency lets the functions race. The timer and the cleanup function run even without work, as they do on AWS. */
const hooks = { latency: () => milliseconds(10), runsIdleScheduledRules: true };

/** We keep counting after the run, because the timer's later check of an ended job is part of that job's cost. */
const duration = minutes(20);

export async function runBurst(name: ContestantName, burst: Burst): Promise<BurstResult> {
  const { size, arrival, seed } = burst;
  const runs: { version: number; time: number }[] = [];
  const job = contestants[name]((version) => runs.push({ version, time: local.clock.now() }));
  await using local = startMetered({ jobs: [job], seed }, hooks);
  const endsAt = local.clock.now() + duration;
  const submit = (version: number) =>
    local.jobs.submit(job, { key: `p7:${version}`, input: { id: 'p7', version } });

  const versions = shuffleVersions(size, () => local.parts.random.fraction());
  if (arrival === 'simultaneous') await Promise.all(versions.map(submit));
  else
    for (const version of versions) {
      await local.clock.advance(seconds(1));
      await submit(version);
    }
  const submittedAt = local.clock.now();
  await local.clock.advance(milliseconds(endsAt - submittedAt));
  const idle = await measureIdleCost(job);

  return {
    writeUnits: (local.meter.writeUnits - idle.writeUnits) / size,
    requests: (local.meter.requests - idle.requests) / size,
    runs: runs.length,
    endsAtNewest: runs.at(-1)?.version === size,
    delay: ((runs.at(-1)?.time ?? Number.NaN) - submittedAt) / 1_000,
  };
}

/** Returns the versions from 1 to `size` in a random order. */
function shuffleVersions(size: number, random: () => number): readonly number[] {
  return Array.from({ length: size }, (_, index) => ({ version: index + 1, place: random() }))
    .toSorted((a, b) => a.place - b.place)
    .map(({ version }) => version);
}

/** Returns what the same deployment costs in the same time if nothing is submitted. */
async function measureIdleCost(job: Job) {
  await using local = startMetered({ jobs: [job] }, hooks);
  await local.clock.advance(duration);
  return local.meter;
}
