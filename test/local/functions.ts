import type { Handler } from '../../lib/core/invocation/handler.ts';
import type { Backend } from '../../lib/core/ports/backend.ts';
import { minutes } from '../../lib/core/time.ts';
import {
  LambdaFunction,
  type LambdaFunctionSettings,
} from '../../lib/local/compute/lambda-function.ts';
import { FaultInjector } from '../../lib/local/faults/faults.ts';
import { TimeDriver } from '../../lib/local/time/time-driver.ts';
import { createTestBackend } from '../support/backend.ts';

type Settings = LambdaFunctionSettings<string, string>;

/** Creates a function named `work`, by default with one worker and a timeout of one minute. */
export function createFunction(
  createHandler: (backend: Backend) => Handler<string, string>,
  overrides: Partial<Pick<Settings, 'workers' | 'timeout' | 'clockSkews' | 'backend'>> = {},
) {
  const backend = createTestBackend();
  const activity = { count: 0 };
  const faults = new FaultInjector(backend.clock);
  const lambda = new LambdaFunction<string, string>({
    name: 'work',
    backend,
    workers: 1,
    timeout: minutes(1),
    ...overrides,
    faults,
    activity,
    createHandler,
  });
  const driver = new TimeDriver(backend.clock, activity, () => lambda.isBusy());
  return { backend, clock: backend.clock, faults, lambda, driver };
}

export const responseOrError = (invocation: Promise<string>): Promise<string> =>
  invocation.catch((error: Error) => error.message);
