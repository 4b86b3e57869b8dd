// Validates the settings of static and dynamic schedules. A `subject` names the schedule or the setting in an error.

import { type Failure, fatal } from '../../core/failures/failure.ts';
import { type Duration, formatDuration, type Instant } from '../../core/time.ts';
import { jobDurations } from '../constants.ts';
import type { DynamicScheduleSettings } from '../definition/schedule-settings.ts';
import { findCronProblem, findNextRunTime, findOffset, type Timing } from './cron.ts';

export const needsOverlap = `needs the setting "overlap", which says what happens if the previous run hasn't finished. Use 'queue' if each run has its own work, such as one day's payments. Use 'skip' only if the next run picks up whatever is left`;

/** @throws Failure `schedule-invalid` */
export function checkRules(
  subject: string,
  { catchUp, overlap }: Required<DynamicScheduleSettings>,
  retention?: Duration,
): void {
  if (!(catchUp >= jobDurations.timerInterval))
    throw scheduleFailure(
      subject,
      `has a catchUp of ${formatDuration(catchUp)}. Use at least minutes(1), because schedules are checked once a minute`,
    );
  if (retention !== undefined && catchUp >= retention)
    throw scheduleFailure(
      subject,
      `has a catchUp of ${formatDuration(catchUp)}, which must be shorter than the job's retention of ${formatDuration(retention)}. Otherwise a finished run could be deleted, and then be started again as if it had been missed`,
    );
  if (overlap !== 'skip' && overlap !== 'queue')
    throw scheduleFailure(
      subject,
      `has the invalid "overlap" setting ${JSON.stringify(overlap)}. Use 'skip' or 'queue'`,
    );
}

/** @throws Failure `schedule-invalid` */
export function checkTiming(subject: string, timing: Timing): void {
  const { cron, timeZone } = timing;
  if (isAmbiguousAbbreviation(timeZone))
    throw scheduleFailure(
      subject,
      `has the time zone "${timeZone}", which can mean several places, or ignore daylight saving time. Use an IANA name such as "Europe/London" or "America/New_York"`,
    );
  try {
    // croner would take a number as an offset in minutes.
    findOffset(String(timeZone), 0);
  } catch (cause) {
    const problem = `has the unknown time zone "${timeZone}". Use an IANA name such as "Europe/Berlin"`;
    throw scheduleFailure(subject, problem, cause);
  }
  const problem = findCronProblem(cron);
  if (problem !== undefined)
    throw scheduleFailure(subject, `has the invalid cron expression "${cron}". ${problem}`);
  // An expression has no year, so one that fires at all never stops.
  if (Number.isFinite(findNextRunTime(timing, 0 as Instant))) return;
  throw scheduleFailure(
    subject,
    `never fires: no date matches "${cron}". Use a day that the month has, or L for its last day`,
  );
}

/** Node.js accepts many abbreviations, but takes `BST` for Bangladesh, `AST` for Alaska and `EST` for Panama. */
function isAmbiguousAbbreviation(timeZone: string): boolean {
  return /^[A-Z]{2}T$/i.test(timeZone) && !/^(GMT|UCT|HST|[CEMW]ET)$/i.test(timeZone);
}

export function scheduleFailure(subject: string, problem: string, cause?: unknown): Failure {
  return fatal('schedule-invalid', `${subject} ${problem}`, { cause });
}
