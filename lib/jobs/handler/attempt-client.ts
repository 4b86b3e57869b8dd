import { copyArgument } from '../../core/values/copy-argument.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import { createClient } from '../client/client.ts';
import type { Attempt } from '../definition/attempt-api.ts';
import type { JobClient } from '../definition/client-api.ts';
import type { JobDefinition } from '../definition/job-definition.ts';
import { getPermissions } from '../definition/job-definition.ts';
import type { Engine } from '../engine/engine.ts';
import type { StepRunner } from '../steps/step-runner.ts';

/**
 * Creates `job.jobs`, the client with which a running job reads and changes other jobs. A change first checks that the
 * attempt is still active. We also track each change, so that a forgotten `await` loses neither it nor its error.
 */
export function createAttemptClient(
  attempt: AttemptState,
  steps: StepRunner,
  definition: JobDefinition,
  engine: Engine,
): Attempt<unknown>['jobs'] {
  const client = createClient(attempt.backend, getPermissions(definition), {
    ...engine,
    scope: attempt,
  });
  const whileHeld =
    <Arguments extends unknown[], Result>(method: (...args: Arguments) => Promise<Result>) =>
    (...args: Arguments): Promise<Result> => {
      const send = async () => {
        const copies = copyArgument(args);
        await attempt.ensureHeld();
        return method(...copies);
      };
      return steps.requests.add(steps.requests.finishBeforeWaiting(send()));
    };
  return {
    get: whileHeld(client.get),
    list: (...args: Parameters<JobClient['list']>) =>
      steps.requests.readBeforeWaiting(client.list(...args)),
    getTenant: whileHeld(client.getTenant),
    getFile: client.getFile,
    readInput: whileHeld(client.readInput),
    readStep: whileHeld(client.readStep),
    notify: whileHeld(client.notify),
    cancel: whileHeld(client.cancel),
    cancelGroup: whileHeld(client.cancelGroup),
    retry: whileHeld(client.retry),
    erase: whileHeld(client.erase),
    getSchedule: whileHeld(client.getSchedule),
    listSchedules: (...args: Parameters<JobClient['listSchedules']>) =>
      steps.requests.readBeforeWaiting(client.listSchedules(...args)),
  } as JobClient;
}
