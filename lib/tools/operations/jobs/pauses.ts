// Finds out whether a paused queue is the reason why the jobs of a group or a limit wait.

import type { JobRow } from '../../../jobs/row/job-row.ts';
import { isQueuePaused } from '../queues/queues.ts';
import type { Source } from '../source.ts';
import { link, say, type Text } from '../text.ts';

/** Asks Lambda once for each queue of these jobs. Returns the names of the paused queues, by the names of their jobs. */
export async function readPausedQueues(
  source: Source,
  jobs: readonly (JobRow | undefined)[],
): Promise<ReadonlyMap<string | undefined, string>> {
  const entries = await Promise.all(
    source.catalog.queues
      .filter((queue) => jobs.some((job) => job && queue.jobs.includes(job.name)))
      .map(async (queue) =>
        (await isQueuePaused(source, queue))
          ? queue.jobs.map((name) => [name, queue.name] as const)
          : [],
      ),
  );
  return new Map(entries.flat());
}

/** Whether a job would get a worker without anybody's help, so that a pause of its queue holds it up. */
export const needsWorker = ({ status, reason }: JobRow): boolean =>
  status === 'queued' || ['retry', 'time', 'rate', 'limit'].includes(reason ?? '');

/** For example "The queue invoice is paused", with a link and without a full stop. */
export const namePause = (name: string): Text =>
  say`The queue ${link(name, { kind: 'queue', name })} is paused`;
