// What the methods of the `jobs` client share.

import { missingJobAdvice } from '../../core/advice.ts';
import { type Failure, transient } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import type { Engine } from '../engine/engine.ts';
import type { Job } from '../job.ts';
import type { Permissions } from '../tables/uses.ts';

export interface ClientContext {
  readonly backend: Backend;
  readonly permissions: Permissions | undefined;
  /**
   * Checks that the client may use this job, and returns the engine.
   *
   * @throws Failure `job-not-defined` or `not-in-uses`
   */
  readonly getEngine: (job: Job) => Engine;
}

/**
 * This error is transient, so lanekeeper retries a handler or job that throws it. For example, a handler may receive a
 * payment before the order's job has been submitted, and can find the job on a later try.
 */
export function missingFailure({ name }: Job, key: string): Failure {
  return transient(
    'job-missing',
    `no job "${name}" has the key ${JSON.stringify(key)}. ${missingJobAdvice}`,
  );
}
