import type { Cursor } from '../../core/cursor.ts';
import type { Instant } from '../../core/time.ts';
import type { Job, OnlyListedInput, ScheduleRequest, TypesOf } from '../job.ts';
import type { InUses } from '../tables/uses.ts';

/**
 * The methods of the jobs client for *dynamic schedules*, which are the schedules that your code creates at run time.
 * Each method throws the Failure `schedule-invalid` unless the job has the setting `dynamicSchedules`.
 */
export interface ScheduleClient<in Used = Job> {
  /**
   * Creates a schedule, or replaces the one with this key. Once this call has returned, no run is submitted with the
   * old settings. To change a schedule together with your own rows, pass `{ schedule }` in `writes` instead.
   *
   * If `cron` and `timeZone` stay the same, no run is lost, even an overdue one. New times start from this call, and
   * don't catch up, and an overdue run of the old times is skipped with the reason `replaced`. A run that is due within
   * a minute of this call can be a minute late.
   *
   * If your customers choose the expression, restrict their choice, because `* * * * *` makes 43,200 jobs a month.
   *
   * @throws Failure `schedule-invalid` for a bad `key`, `cron` or `timeZone`, or if the key has another tenant's schedule
   * @throws Failure `input-invalid`, `input-too-large`, `group-id-invalid`, `limit-key-invalid`, `debounce-invalid`,
   * `tenant-invalid`, `tenant-closed` or `setting-unknown`. In all these cases, the saved schedule stays as it was.
   * @throws Failure `submit-in-transaction` inside a PostgreSQL transaction, whose rollback wouldn't undo the call
   * @throws Failure `change-unconfirmed` if DynamoDB didn't confirm the write. It is safe to repeat the call.
   */
  schedule<J extends Job, Given = unknown>(
    job: InUses<J, Used>,
    request: ScheduleRequest<TypesOf<J>['in']> & OnlyListedInput<J, Given>,
  ): Promise<ScheduleView<TypesOf<J>['in']> & { readonly nextRunAt: Instant }>;
  /** Returns the schedule's current state, or `undefined` if no schedule has this key. */
  getSchedule<J extends Job>(
    job: InUses<J, Used>,
    key: string,
  ): Promise<ScheduleView<TypesOf<J>['in']> | undefined>;
  /**
   * Lists a job's dynamic schedules, or those of one tenant, in no particular order. This method reads a DynamoDB index,
   * which can lag behind, so a schedule that has just been saved may be missing from the list.
   *
   * @throws Failure `tenant-invalid` if the filter has the field `tenant` but no tenant in it
   * @throws Failure `setting-invalid` if you filter by tenant and the job has no `tenant`
   */
  listSchedules<J extends Job>(
    job: InUses<J, Used>,
    filter?: ScheduleFilter,
  ): Cursor<ScheduleView<TypesOf<J>['in']>>;
  /**
   * Removes a schedule, and does nothing if it is missing. Once this call has returned, no further run is submitted,
   * but the jobs of earlier runs continue. If you create the schedule again within a day, `overlap` still applies to its
   * unfinished job.
   *
   * @throws Failure `submit-in-transaction` or `change-unconfirmed`, as {@link schedule} does
   */
  unschedule<J extends Job>(job: InUses<J, Used>, key: string): Promise<void>;
}

/** Selects the schedules of `jobs.listSchedules`. */
export interface ScheduleFilter {
  /** The tenant, as the job's `tenant` setting returns it for the schedule's input. @default all tenants */
  readonly tenant?: string;
}

/** A dynamic schedule, as the jobs client returns it. */
export interface ScheduleView<In = unknown> {
  /** The schedule's key. */
  readonly key: string;
  /** The cron expression, as it was saved. */
  readonly cron: string;
  /** The time zone of the cron expression. */
  readonly timeZone: string;
  /** The input of each run, as it was saved. The job's schema is not applied to it. */
  readonly input: In;
  /** The tenant of the schedule's input, if the job has the setting `tenant`. */
  readonly tenant: string | undefined;
  /**
   * The time of the next run, in milliseconds since 1970. It is in the past while that run is overdue, and `undefined`
   * while the schedule's tenant is closed.
   */
  readonly nextRunAt: Instant | undefined;
  /** The job key of the last run that was submitted, which you can pass to `jobs.get`. */
  readonly lastJobKey: string | undefined;
  /** How many runs have been skipped since the schedule was created, for any reason. */
  readonly skippedRuns: number;
}
