import type { brand, GroupId, JobId } from '../core/ids.ts';
import type { FunctionSettings } from '../core/resources/function-settings.ts';
import type { OnlyListed } from '../core/values/listed-fields.ts';

/**
 * A type of job, as {@link defineJob} or {@link declareJob} returns it. It doesn't need a connection to AWS, so the
 * worker, the code that submits the job and the consumers of its events can all import the same object.
 */
export interface Job<
  Name extends string = string,
  In = unknown,
  Output = unknown,
  Notifications = unknown,
> extends Required<FunctionSettings> {
  /** Tells a job from other definitions, such as a table. */
  readonly kind: 'job';
  /** The job's `name` setting. */
  readonly name: Name;
  /** @hidden */
  readonly [brand]: 'job';
  /** @hidden */
  readonly [types]?: {
    readonly in: In;
    readonly output: Output;
    readonly notifications: Notifications;
  };
}

/** The key under which a job carries its types. It doesn't exist at run time. */
declare const types: unique symbol;

/** Marks the type of a job that has a `debounce`. Only such a job's view can have the status `superseded`. */
export interface Debounced {
  /** @hidden */
  readonly '~debounced': true;
}

/**
 * Adds {@link Debounced} to a job's type if the compiler has inferred `Sign` from a `debounce`. Otherwise `Sign` is
 * `never`, or `unknown` in a type such as `ReturnType<typeof defineJob>`.
 */
export type MarkIfDebounced<J, Sign> = unknown extends Sign
  ? J
  : [Sign] extends [never]
    ? J
    : J & Debounced;

/**
 * Makes the compiler infer `Mark` as `true` for a debounced job. We can't test `J extends Debounced` instead, because
 * the compiler puts off that test inside a user's generic function, which then couldn't read the view's fields.
 */
export type InferMark<Mark> = { readonly '~debounced'?: Mark };

/**
 * Extracts the types of a job: `in` is its input as it is submitted, `output` is its output, and `notifications` has
 * the schemas of its notifications.
 */
export type TypesOf<J extends Job> = NonNullable<J[typeof types]>;

/** A request to submit one job. */
export interface JobRequest<In> {
  /**
   * The job key, which is your own id for the job, with 1 to 1,024 bytes. If you submit the same key twice, only one
   * job is created.
   */
  readonly key: string;
  /** The job's input, which must match the job's `input` schema. */
  readonly input: In;
  /**
   * The earliest time at which the job may start. Until then, the job is `waiting`. A time in the past causes no delay.
   * Submitting the same job key again doesn't change the time.
   *
   * If the job has a group, it takes its place in that group when it is submitted, and not at this time. The later jobs
   * of the group therefore wait for it. A debounced job takes no `startAt`.
   *
   * @default the job starts as soon as possible
   */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly startAt?: Date;
}

/** A request to create or replace a dynamic schedule. */
export interface ScheduleRequest<In> {
  /**
   * Your own id for the schedule, with 1 to 512 bytes. All tenants share a job's schedule keys, so include the tenant's
   * id. The runs of the schedule `acme` get job keys such as `@acme/2026-01-01T01:30:00.000Z`.
   */
  readonly key: string;
  /** A cron expression with five fields, as in {@link ScheduleSettings}. `30 2 * * *` means every day at 02:30. */
  readonly cron: string;
  /** The time zone of the `cron` expression, as an IANA name such as `Europe/Berlin`. @default 'UTC' */
  readonly timeZone?: string | undefined;
  /**
   * The input of every run, which is at most 16 KB of JSON that matches the job's `input` schema. A run finds its own
   * time in `job.scheduledAt`.
   */
  readonly input: In;
  /**
   * Makes the compiler refuse a whole `ScheduleView` as a request.
   *
   * @hidden
   */
  readonly nextRunAt?: 'pass only the key, cron, timeZone and input of a saved schedule';
}

/** Refuses the argument `Given` at compile time if its `input` has a field that the job's schema doesn't list. */
export type OnlyListedInput<J extends Job, Given> = OnlyListed<Given, 'input', TypesOf<J>['in']>;

/** The fields that identify a submitted job. */
export interface JobIdentity {
  /** The id that lanekeeper derives from the job's name and its job key. */
  readonly id: JobId;
  /** The key with which the job was submitted. */
  readonly key: string;
  /** The key of the job's group. If the job has no group, this is the job's id. */
  readonly groupId: GroupId;
  /**
   * A number that rises whenever a worker takes the job. You can use it as a fencing token: a system that stores the
   * highest number for each idempotency key, and refuses lower ones, will refuse the requests of an outdated worker.
   * Each job counts its own generations, so don't compare the numbers of different jobs.
   */
  readonly generation: number;
}
