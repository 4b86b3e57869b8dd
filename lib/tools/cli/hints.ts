/*
 * A view of trouble ends with *hints*, which lead the operator to the next command. An operator may paste that command
 * without reading its help. So a hint never contains `--yes`, `--force` or `--from`, and it repeats the warnings that
 * the command itself won't show.
 */

import type { Offer } from '../operations/jobs/actions/requests.ts';
import { warnOfRetry } from '../operations/jobs/advice.ts';
import type { JobSummary } from '../operations/jobs/views.ts';
import { wrapText } from './format.ts';

export interface Hint {
  /** Says when to run the command, or where to read on if there is no safe command. */
  readonly text: string;
  /** The result of `formatCommand`. */
  readonly command?: string;
}

export function formatHints(
  hints: readonly Hint[],
  columns: number | undefined,
): readonly string[] {
  return hints.flatMap(({ text, command }) => [
    ...wrapText(text, columns),
    ...(command ? [`  $ ${command}`] : []),
  ]);
}

/**
 * Suggests `command`, a plain retry of a job that has failed or waits for its next attempt.
 *
 * @param offers - the actions that the job accepts
 */
export function suggestRetry(job: JobSummary, offers: readonly Offer[], command: string): Hint {
  if (!offers.some(isPlainRetry))
    return {
      text: "A plain retry can't repair this job. See node_modules/lanekeeper/docs/guides/repair-failed-jobs.md",
    };
  if (job.reason === 'retry')
    return { text: "To start the job's next attempt without its delay:", command };
  // A plain retry usually acts without asking, so this may be the last chance to warn the operator.
  return {
    text: `${warnOfRetry('the job')} To retry the job after you have fixed the cause:`,
    command,
  };
}

export const isPlainRetry = (offer: Offer): boolean => offer.kind === 'retry' && !offer.force;
