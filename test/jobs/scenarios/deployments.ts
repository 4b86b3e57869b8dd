import type { Backend, Consumer, Job } from '../../../lib/index.ts';
import { describeJobs } from '../../../lib/jobs/definition/deployed-jobs.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';

/** Wraps a job so that a test can deploy another definition of it, while its jobs go on. */
export function createDeployable<J extends Job>(first: J) {
  let current: Job = first;
  const job = makeReplaceable(first, () => current);
  /** The next invocation of the job's function runs the new definition. */
  function deployWorker(next: Job): void {
    current = next;
  }
  /** The relay and the timer get the numbers of the new definition. */
  async function deployBuiltIns({ backend }: LocalEnvironment, next: Job): Promise<void> {
    Object.assign(Object(await backend.readDeployedJobs?.()), describeJobs([next]));
  }
  async function deploy(local: LocalEnvironment, next: Job): Promise<void> {
    deployWorker(next);
    await deployBuiltIns(local, next);
  }
  return { job, deploy, deployWorker, deployBuiltIns };
}

/** Returns a definition with the settings of `first`, whose every invocation runs the code of the current one. */
export function makeReplaceable<Definition extends Job | Consumer>(
  first: Definition,
  getCurrent: () => Job | Consumer,
): Definition {
  return {
    ...first,
    '~createHandler':
      (backend: Backend): ReturnType<typeof createHandlerOn> =>
      (event, context) =>
        createHandlerOn(getCurrent(), backend)(event, context),
  };
}
