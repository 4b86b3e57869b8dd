import type { Duration } from '../../core/time.ts';

/**
 * When a job is submitted, and with which input. Each scheduled run is one job, with a key such as
 * `nightly/2026-12-01T01:30:00.000Z`. A new schedule starts from now, and so does one whose times were changed.
 *
 * `startLocal` and `Lanekeeper` throw the Failure `schedule-invalid` if a setting is wrong.
 */
export interface ScheduleSettings<In> {
  /**
   * Minute, hour, day of month, month and day of week. `30 2 * * *` means every day at 02:30. Monday is `MON` or 1.
   * There are no seconds and no year. If you copy an expression from EventBridge or Quartz, note that their 1 is Sunday.
   */
  readonly cron: string;
  /**
   * An IANA name such as `Europe/Berlin`. If a clock change skips a fixed time of day, the run starts right after the
   * change, unless that is on the next day. If it repeats the time, only the first counts. Expressions with `*` or a
   * step in their minute or hour follow real time.
   *
   * @default 'UTC'
   */
  readonly timeZone?: string;
  /** The job's input, or a function that returns it for the time of a scheduled run. */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly input: In | ((scheduledAt: Date) => In);
  /**
   * How late a run may start after an outage, at least a minute. Older runs are skipped, and reported as
   * `scheduled-runs-skipped`.
   *
   * @default hours(1)
   */
  readonly catchUp?: Duration;
  /**
   * What happens to a scheduled run while the previous one has not finished.
   *
   * - `skip` leaves it out. After an outage, only the newest run starts.
   * - `queue` submits every run. They run in order: in the job's `group`, or else in a group of the schedule's own.
   *
   * @default 'skip'
   */
  readonly overlap?: 'skip' | 'queue';
}
