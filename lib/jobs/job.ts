import type { brand, GroupId, JobId } from '../core/ids.ts';
import type { FunctionSettings } from '../core/resources/function-settings.ts';

/**
 * The result of {@link defineJob} or {@link declareJob}. It needs no AWS, so workers, callers and consumers can share
 * it.
 */
export interface Job<
  Name extends string = string,
  In = unknown,
  Output = unknown,
  Notifications = unknown,
> extends Required<FunctionSettings> {
  readonly kind: 'job';
  readonly name: Name;
  readonly [brand]: 'job';
  readonly [types]?: {
    readonly in: In;
    readonly output: Output;
    readonly notifications: Notifications;
  };
}

/** The key under which a job carries its types. It doesn't exist at run time. */
declare const types: unique symbol;

/** The types of a job's input as it is submitted, of its output, and of its notifications. */
export type TypesOf<J extends Job> = NonNullable<J[typeof types]>;

/** A job to submit. */
export interface JobRequest<In> {
  /** Your own id for the job, 1 to 1,024 bytes. Submitting the same key twice creates one job. */
  readonly key: string;
  readonly input: In;
  /**
   * The job is `waiting` until this time. With a time in the past, it starts at once. Submitting the key again doesn't
   * change the time. A job with a group takes its place there now, so the later jobs of that group wait for it.
   *
   * @default now
   */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly startAt?: Date;
}

/** The fields that identify a submitted job. */
export interface JobIdentity {
  readonly id: JobId;
  /** The key with which the job was submitted. */
  readonly key: string;
  /** The key of the job's group, or its id if it has none. */
  readonly groupId: GroupId;
  /**
   * A number that rises whenever a worker takes the job: a fencing token. Pass it to systems that can refuse a lower
   * number.
   */
  readonly generation: number;
}
