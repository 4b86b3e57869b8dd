import type { Cursor } from '../../core/cursor.ts';
import type { Job, JobRequest } from '../define-job.ts';
import type { JobView } from '../job-view.ts';

/**
 * The steps that start other jobs. Each creates its jobs once, however often `run` starts again. Name other kinds of
 * jobs in `nextJobs`.
 *
 * All requests are checked before the first job is created, but a key that is taken shows only when its turn comes.
 * Like any step, these throw a mistake in a request as a
 * Failure: `next-job-unlisted`, `too-many-children` above 100,000, `job-key-conflict`, and those of `jobs.submit`.
 */
export interface ChildSteps {
  /**
   * Submits jobs, and doesn't wait for them. They may join this job's own group, and are not cancelled with it. A job
   * that exists already with the same key and input stays as it is.
   */
  submit<In>(
    name: string,
    job: Job<string, In>,
    requests: ChildRequest<NoInfer<In>> | readonly ChildRequest<NoInfer<In>>[],
  ): Promise<void>;
  /** Starts one child as {@link all} does, and returns its output. @throws Failure `child-failed` */
  call<In, Data>(
    name: string,
    job: Job<string, In, Data>,
    request: ChildRequest<NoInfer<In>>,
  ): Promise<Data>;
  /**
   * Starts children, and returns when all of them have ended. Meanwhile this job is `waiting`: it keeps its group's
   * turn, and frees its worker and the slot of its limit. Cancelling it cancels the children.
   *
   * To recover from `child-failed`, retry the failed children, and then this job.
   *
   * @throws Failure `child-failed` once all have ended, if one failed or was cancelled and `allowFailures` is not set.
   * `child-in-parent-group` for a child that would wait for the turn of this job or of one of its ancestors.
   */
  all<In, Data>(
    name: string,
    job: Job<string, In, Data>,
    requests: readonly ChildRequest<NoInfer<In>>[],
    settings?: { readonly allowFailures?: boolean },
  ): Promise<Children<Data>>;
}

/** A job that another job starts. */
export interface ChildRequest<In> extends Omit<JobRequest<In>, 'key'> {
  /** A child that is waited for needs a key that no other job has. @default made of the parent, the step and the index */
  readonly key?: string;
}

/** The result of `job.all`. */
export interface Children<Data> {
  readonly succeeded: number;
  /** Includes the children that were cancelled. */
  readonly failed: number;
  /** Reads the children as they are now, in the order of the requests. Call it inside a step if later steps depend on it. */
  results(): Cursor<JobView<Data>>;
}
