import type { Duration } from '../../core/time.ts';

/**
 * When a job is submitted, and with which input. Each such time is a *tick*, and gives one job with a key such as
 * `nightly/2026-12-01T01:30:00.000Z`. A new schedule starts from now, and so does one whose times were changed.
 *
 * `startLocal` and `Lanekeeper` throw the Failure `schedule-invalid` if a setting is wrong.
 */
export interface ScheduleSettings<In> {
  /**
   * Minute, hour, day of month, month and day of week. `30 2 * * *` means every day at 02:30. Monday is `MON` or 1.
   * For an expression of another dialect, such as EventBridge's or one with seconds, the error shows what to write.
   */
  readonly cron: string;
  /**
   * An IANA name such as `Europe/Berlin`. If a clock change skips a fixed time of day, the tick comes right after the
   * change, unless that is on the next day. If it repeats the time, only the first counts. Expressions with `*` or a
   * step in their minute or hour follow real time.
   *
   * @default 'UTC'
   */
  readonly timeZone?: string;
  /** The job's input, or a function that returns it for a tick. */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly input: In | ((tick: Date) => In);
  /** After an outage, older ticks are skipped and reported as `scheduled-runs-skipped`. At least a minute. @default hours(1) */
  readonly catchUp?: Duration;
  /**
   * What happens to a tick while the job of the last one has not ended. With `skip`, the tick gets no job, and after an
   * outage only the newest tick does. With `queue`, every tick gets a job. These run in order: in the job's `group`, or
   * else in one of the schedule's own.
   *
   * @default 'skip'
   */
  readonly overlap?: 'skip' | 'queue';
}
