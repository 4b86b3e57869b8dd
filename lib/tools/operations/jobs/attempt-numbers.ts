/*
 * Numbers a job's attempts for operators. The stored records name an attempt by its *generation*, a counter that fences
 * off earlier workers. That counter also rises when an operator retries the job or takes it from its worker, and when
 * the job continues after a wait. So it would number three attempts as 1, 3 and 5.
 */

import type { Instant } from '../../../core/time.ts';
import { countPastAttempts } from '../../../jobs/engine/history.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { listRecords } from '../../../jobs/row/records.ts';

/**
 * Returns the number of the attempt that had this generation, which is one more than the number of unsuccessful
 * attempts before it. A job that continues after a wait or after `job.retryLater` therefore keeps its number.
 *
 * @param time - any time at which the attempt was running
 */
export function numberAttempt(job: JobRow, generation: number, time: Instant): number {
  const { attempts = [] } = job;
  const earlier = attempts.filter((attempt) => attempt.generation < generation).length;
  const [oldest] = attempts;
  if (oldest === undefined) return 1;
  const total = countPastAttempts(job);
  const oldestNumber =
    total === undefined
      ? estimateNumber(job, oldest.generation, oldest.endedAt)
      : total - attempts.length + 1;
  if (generation >= oldest.generation) return oldestNumber + earlier;
  // The list may have lost this attempt, which can still have saved a step.
  return Math.min(estimateNumber(job, generation, time), oldestNumber);
}

/**
 * Derives an attempt's number from its generation, by subtracting the earlier retries by hand and the earlier waits.
 * The result is too high if the row has no trace of one of them, as with `job.retryLater` or a forced retry.
 */
function estimateNumber(job: JobRow, generation: number, time: Instant): number {
  // Each end of the job has an event, so an event of an earlier generation shows that somebody has retried the job.
  // Retrying a job that has never run leaves its generation at 0.
  const retries = job.events.flatMap((event) =>
    event.generation > 0 && event.generation < generation ? event.generation : [],
  );
  // If a notification had already arrived, its wait took no time, and the same worker continued.
  const wakeUps = listRecords(job, 'wait').flatMap(([, { time: start, endedAt = start }]) =>
    start < endedAt && endedAt <= time ? endedAt : [],
  );
  return Math.max(1, generation - new Set(retries).size - new Set(wakeUps).size);
}
