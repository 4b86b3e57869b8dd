import type { Duration } from '../../core/time.ts';
import { toFields } from '../../core/values/fields.ts';
import { invalidSetting } from './input-functions.ts';

/**
 * The settings of a schedule, which say when a job is submitted and with which input. Each scheduled run is a separate
 * job, with a job key such as `nightly/2026-12-01T01:30:00.000Z`.
 *
 * When you add a schedule or change its times, it doesn't catch up on runs from before that change.
 *
 * If a setting is wrong, `startLocal` and the `Lanekeeper` construct throw the Failure `schedule-invalid`.
 */
export type ScheduleSettings<In> = ScheduleFields<In> &
  (ConstantInput<In> | ComputedInputNeedsOverlap<In>);

/** The settings of any schedule. */
interface ScheduleFields<In> {
  /**
   * A cron expression with five fields: minute, hour, day of month, month and day of week. For example, `30 2 * * *`
   * means every day at 02:30. Monday is `MON` or 1, unlike in EventBridge and Quartz, where 1 is Sunday.
   *
   * There are no fields for seconds or for the year.
   */
  readonly cron: string;
  /**
   * The time zone of the `cron` expression, as an IANA name such as `Europe/Berlin`.
   *
   * When the clocks go forward and skip a fixed time of day, the run starts right after the change. When the clocks go
   * back and repeat that time, only its first occurrence starts a run.
   *
   * An expression with `*` or a step value in its minute or hour has no fixed time of day, so it keeps its rhythm in
   * real time when the clocks change.
   *
   * @default 'UTC'
   */
  readonly timeZone?: string;
  /** The job's input, or a function that receives the scheduled time of a run and returns the input for that run. */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly input: In | ((scheduledAt: Date) => In);
  /**
   * How late a scheduled run may still be submitted, for example after an outage of AWS. A run that is later than this
   * is skipped, and reported as `scheduled-runs-skipped`. The value must be at least a minute, and less than the job's
   * `retention`.
   *
   * @default hours(1)
   */
  readonly catchUp?: Duration;
  /**
   * What happens when a scheduled run is due while the previous run has not finished.
   *
   * - With `skip`, the new run is skipped. If several runs were missed during an outage, only the newest one starts.
   * - With `queue`, every run is submitted, and the runs execute in order.
   *
   * Choose `queue` if each run has its own work, such as one day's payments, and `skip` if the next run picks up
   * whatever is left.
   *
   * To keep them in order, `queue` puts the runs into the job's `group`. If the job has no `group`, the schedule gets a
   * group of its own.
   *
   * @default 'skip', but required if `input` is a function, and in `allowSchedules`
   */
  readonly overlap?: 'skip' | 'queue';
}

/** A schedule whose runs all get the same input. */
type ConstantInput<In> = Readonly<Record<'input', In>>;

// The compiler shows this name if `overlap` is missing. It does so only while this is the union's last member, and
// is generic like the first.
/** A schedule that may compute its input, and must therefore choose its `overlap`. */
interface ComputedInputNeedsOverlap<In>
  extends Required<Pick<ScheduleFields<In>, 'input' | 'overlap'>> {}

/** The settings of {@link allowSchedules}. They apply to each dynamic schedule of the job separately. */
export interface DynamicScheduleSettings
  extends Required<Pick<ScheduleFields<never>, 'overlap'>>,
    Pick<ScheduleFields<never>, 'catchUp'> {}

/** The result of {@link allowSchedules}, which is the value of a job's setting `dynamicSchedules`. */
export interface DynamicSchedules extends Required<DynamicScheduleSettings> {
  /**
   * The code that saves and reads schedules. Taking it from here keeps the cron library out of other apps' bundles.
   *
   * @hidden
   */
  readonly '~manager': object;
}

/** @throws Failure `setting-invalid` */
export function resolveDynamicSchedules(
  jobName: string,
  setting: unknown,
): DynamicSchedules | undefined {
  if (setting === undefined || toFields(setting)['~manager']) return setting as DynamicSchedules;
  throw invalidSetting(jobName, 'dynamicSchedules', 'the result of allowSchedules(…)', setting);
}
