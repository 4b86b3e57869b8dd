import { type Attempt, defineJob, type JobSettings, type LimitSettings, seconds } from 'lanekeeper';
import type { LocalEnvironment } from 'lanekeeper/local';
import { type Task, task } from './tasks.ts';

type Settings = Partial<JobSettings<string, Task, Task, void>>;

export function defineLimited(limit: LimitSettings<Task>, settings: Settings = {}) {
  return defineJob({ name: 'call', input: task, limit, run: async () => {}, ...settings });
}

/** Creates code that works for a second, and records how many jobs do so at once. */
export function createWork() {
  const seen = { running: 0, most: 0, ended: 0 };
  async function run(job: Attempt<Task>) {
    seen.most = Math.max(seen.most, ++seen.running);
    await job.sleep('work', seconds(1));
    seen.running -= 1;
    seen.ended += 1;
  }
  return { seen, run };
}

/** Returns the times at which attempts began, oldest first. */
export const listStarts = (local: LocalEnvironment): number[] =>
  local.telemetry('job-claimed').map(({ at }) => at);

/** Counts the attempts that began in the busiest period of this length. */
export function countMostStarts(local: LocalEnvironment, period: number): number {
  const starts = listStarts(local);
  const countFrom = (from: number) =>
    starts.filter((at) => at >= from && at < from + period).length;
  return Math.max(...starts.map(countFrom));
}
