import type { Context } from 'aws-lambda';
import { fatal } from '../../core/failures/failure.ts';
import { LambdaInvocationScope } from '../../core/invocation/handler-context.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { targets } from '../../core/stored/names.ts';
import { ignoreObserverErrors } from '../../core/telemetry/instrument.ts';
import { readDeployedJobs } from '../definition/deployed-jobs.ts';
import type { Engine } from '../engine/engine.ts';
import { Publisher } from './publisher.ts';

/**
 * Returns a function that creates the engine for one invocation of the relay or the timer.
 *
 * @throws Failure `target-missing` if the backend has no target for events or wake-ups
 */
export function prepareEngine(backend: Backend): (lambdaContext: Context) => Promise<Engine> {
  // Reading the parts of the backend here makes a missing setting fail at start.
  const { store, sender, clock, random } = backend;
  for (const target of [targets.events, targets.wakeUps])
    if (!sender.knows(target))
      throw fatal(
        'target-missing',
        `this function has no address for lanekeeper's queue or topic "${target}". Deploy with lanekeeper/infra, which sets the address, or add it to the option "targets" of onAws`,
        { facts: { target } },
      );
  const observe = ignoreObserverErrors(backend.observe);
  const publisher = new Publisher(backend);
  const getDeployedJobs = readDeployedJobs(backend);
  return async (lambdaContext) => {
    const scope = new LambdaInvocationScope(lambdaContext, clock);
    const deployed = await getDeployedJobs();
    return { store, clock, random, observe, scope, deployed, send: publisher.open(scope) };
  };
}
