import type { Cursor } from '../../core/cursor.ts';
import type { Job, JobRequest } from '../job.ts';
import type { InUses } from '../tables/uses.ts';
import type { InputOf } from '../tables/writes.ts';
import type { JobView } from './job-view.ts';

/**
 * The steps that start other jobs. Each creates its jobs once, however often `run` starts again. List the other
 * jobs in `uses`.
 *
 * All requests are checked before the first job is created. A mistake throws the Failure `not-in-uses`,
 * `too-many-children` above 100,000, or one of `jobs.submit`. A key that is taken throws `job-key-conflict`, and the
 * jobs before it may exist by then.
 */
export interface ChildSteps<in Used = never> {
  /**
   * Submits jobs, and doesn't wait for them. They may join this job's own group, and are not cancelled with it. A job
   * that exists already with the same key and input stays as it is.
   */
  submit<J extends Job>(
    name: string,
    job: InUses<J, Used>,
    requests: ChildRequest<InputOf<J>> | readonly ChildRequest<InputOf<J>>[],
  ): Promise<void>;
  /** Starts one child as {@link all} does, and returns its output. @throws Failure `child-failed` */
  call<J extends Job>(
    name: string,
    job: InUses<J, Used>,
    request: ChildRequest<InputOf<J>>,
  ): Promise<ChildOutput<J>>;
  /**
   * Starts children, and returns when all of them have finished. Meanwhile this job is `waiting`, and frees its worker
   * and the slot of its limit. The later jobs of its group still wait behind it. Cancelling it cancels the children.
   *
   * If `run` returns without having awaited the call, the job still waits, and the error counts as one of `run`.
   *
   * To recover from `child-failed`, retry the failed children, and then this job. Each keeps its saved steps, so if any
   * work was undone, or this job has made up for a child, first read the guide "Repair failed jobs".
   *
   * @throws Failure `child-failed` once all have finished, if one failed or was cancelled and `allowFailures` is not
   * set. `child-in-parent-group` for a child that would wait behind this job or one of its ancestors in a group.
   */
  all<J extends Job>(
    name: string,
    job: InUses<J, Used>,
    requests: readonly ChildRequest<InputOf<J>>[],
    settings?: { readonly allowFailures?: boolean },
  ): Promise<Children<ChildOutput<J>>>;
}

/** The type of a job's output. */
type ChildOutput<J> = J extends Job<string, unknown, infer Output> ? Output : never;

/** A job that another job starts. */
export interface ChildRequest<In> extends Omit<JobRequest<In>, 'key'> {
  /**
   * A child that is waited for needs a key that no other job has.
   * @default made of the parent, the step and the index
   */
  readonly key?: string;
}

/** The result of `job.all`. */
export interface Children<Data> {
  readonly succeeded: number;
  /** Includes the children that were cancelled. */
  readonly failed: number;
  /**
   * Reads the children as they are now, in the order of the requests. Call it inside a step if later steps depend on
   * it.
   */
  results(): Cursor<JobView<Data>>;
}
