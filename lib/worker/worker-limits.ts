import type { Duration } from '../core/time.ts';
import type { Definition } from '../queues/definition.ts';

/** The settings of a definition that its worker must enforce, because each invocation sees only one group. */
export interface WorkerLimits {
  /** How long an invocation may take. By default, the longest attempt of a job fits into it. */
  readonly timeout?: Duration | undefined;
  /** Lowers the worker's `concurrency` for this queue. */
  readonly maxGroups?: number | undefined;
}

/**
 * Returns the limits for `startWorker`, `dev` and `startLocal`. A job has none, since it times its attempts itself.
 *
 * @param timeout - replaces that of a queue or a consumer
 */
export function deriveWorkerLimits(definition: Definition, timeout?: Duration): WorkerLimits {
  if (!('kind' in definition) || definition.kind === 'job') return {};
  return { timeout: timeout ?? definition.timeout, maxGroups: definition.concurrency };
}
