// The fixed times and counts of jobs. Those that queues need too are in core/resources/resources.ts.

import { days, hours, minutes, seconds } from '../core/time.ts';

export const jobDurations = {
  /** The sweeper checks a job again after this time, to find uploads that were still in flight. */
  resweepDelay: days(1),
  /** The shortest interval of an EventBridge rule. The timer and the function for schedules run this often. */
  timerInterval: minutes(1),
  /** What is due within this time can't be left to the next run: the interval, and 5 seconds in case that run is late. */
  timerLookAhead: seconds(65),
  timerTimeout: seconds(90),
  /** By then the timer has found the job in the index, so an older wake-up message would only be in the way. */
  wakeUpRetention: minutes(5),
  /** The timer leaves the follow-up of a write to the relay for this long. */
  relayGrace: minutes(2),
  /** How often the timer checks the lines of waiting jobs for damage, and how long a job must have waited. */
  auditInterval: hours(1),
} as const;

/** How often these may happen to a job before it fails. Both count from zero again after each saved step or wait. */
export const jobLimits = {
  /** Another job in the process may have caused the first crash. On Lambda the job then runs alone, so later ones are its own. */
  crashes: 5,
  /** How often `run` may stop at its abort signal. */
  interruptions: 100,
} as const;
