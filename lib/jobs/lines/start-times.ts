/*
 * Under a rate, each job that has a slot books a start time from its line's counter, and waits until then.
 *
 * A job that is cancelled meanwhile leaves its time to the next job. Otherwise, at one job an hour:
 * 1. Somebody submits 30 jobs by mistake. They book the next 30 hours.
 * 2. An operator cancels them, and submits the right job.
 * 3. That job waits for 30 hours in which nothing runs.
 */
import { tables } from '../../core/resources.ts';
import { hours, type Instant, timeToLive } from '../../core/time.ts';
import type { Write } from '../../ports/store.ts';
import { tryCommit } from '../../store/commit.ts';
import type { JobState } from '../job-row.ts';
import { type Counting, takeFromCounter } from './counter.ts';

/** Returns the earliest start time that no other job has. A changed rate has a counter of its own, so it starts afresh. */
export async function takeStartTime(engine: Counting, line: string, interval: number) {
  const spareTime = await takeSpareTime(engine, line, interval);
  if (spareTime !== undefined) return spareTime;
  const step = Math.ceil(interval * 1_000);
  const time = await takeFromCounter(engine, { pk: line, sk: `counter#${step}` }, step, 1);
  return Math.ceil(time / 1_000) as Instant;
}

/** Whoever deletes the row of a spare time has that time. */
async function takeSpareTime(engine: Counting, line: string, interval: number) {
  const { pk, sk: startAt } = spareTimeKey(line, interval, engine.clock.now());
  for await (const { sk } of engine.store.query(tables.jobs, { pk, startAt, pageSize: 20 })) {
    const when = [{ kind: 'present', guard: 'time-spare' }] as const;
    const write: Write = { table: tables.jobs, key: { pk, sk: String(sk) }, when, kind: 'delete' };
    if ((await tryCommit(engine, [write], engine.scope)).kind === 'committed')
      return Number(sk) as Instant;
  }
  return undefined;
}

/** Builds the write that gives back a job's start time. Commit it with the job's end, so that it happens only once. */
export function buildTimeReturn({ reason, wakeAt, limit }: JobState): readonly Write[] {
  if (reason !== 'rate' || wakeAt === undefined || limit?.interval === undefined) return [];
  const key = spareTimeKey(limit.line, limit.interval, wakeAt);
  const fields = { ttl: timeToLive(wakeAt, hours(1)) };
  return [{ table: tables.jobs, key, when: [], kind: 'put', fields }];
}

/** The partition is not the line's own, which is read far more often. But the same IAM patterns match both. */
function spareTimeKey(line: string, interval: number, time: Instant) {
  const [kind, name, hash] = line.split('#');
  return { pk: `${kind}#${name}#spare#${interval}#${hash}`, sk: String(time).padStart(16, '0') };
}
