// Runs seeds or plans of the fault simulation, and records each call to a port with the function that made it.

import { AsyncLocalStorage } from 'node:async_hooks';
import { type Plan, planRun, type Scenario } from '../../../lib/local/simulation/plan.ts';
import { runPlan } from '../../../lib/local/simulation/run.ts';
import type { Action } from '../../proofs/simulation/scenario/actions.ts';
import { appTable } from '../../proofs/simulation/scenario/app-table.ts';
import { scenario } from '../../proofs/simulation/scenario/scenario.ts';
import type { AccessRequest } from './iam.ts';
import { recordRequests } from './port-requests.ts';

/** Its `resource` is a logical name, as `recordRequests` gives it. */
export interface SimulatedCall extends AccessRequest {
  /** The name of a function in `startLocal`, `caller` or `postgres`. */
  readonly by: string;
}

/** The other actions play an operator, or a worker that has gone astray. */
const actionsOfCallers = [
  'submit',
  'submit-many',
  'notify',
  'cancel',
  'retry',
  'force-retry',
  'read',
  'erase-from-code',
];

/** Returns one call of each kind. Calls are of one kind if they differ only in hashes, ULIDs and numbers. */
export async function recordSimulatedCalls(
  runs: readonly (number | Plan<Action>)[],
): Promise<readonly SimulatedCall[]> {
  const calls = new Map<string, SimulatedCall>();
  const currentAction = new AsyncLocalStorage<Action>();
  const watched: Scenario<Action> = {
    ...scenario,
    start(local) {
      const instance = scenario.start(local);
      const perform = instance.perform.bind(instance);
      instance.perform = (action) => currentAction.run(action, perform, action);
      return instance;
    },
    watchCalls: () => (backend, name) =>
      recordRequests(backend, (request) => {
        const names = name === 'outside' ? listCallers(currentAction.getStore(), request) : [name];
        for (const by of names) calls.set(toKind({ ...request, by }), { ...request, by });
      }),
  };

  for (const run of runs) {
    const plan = typeof run === 'number' ? planRun(scenario, run) : run;
    const { violation } = await runPlan(watched, plan);
    if (violation !== undefined) throw new Error(`seed ${plan.seed}: ${violation}`);
  }
  return [...calls.values()];
}

/** The relay of PostgreSQL notifies and cancels as a caller does, and submits as one without an early send does. */
function listCallers(action: Action | undefined, { resource }: AccessRequest): readonly string[] {
  // A late request of the operator's bug fix can arrive while a caller's action advances the clock.
  if (resource === appTable.name) return [];
  if (action?.kind === 'submit' && !action.sendsEarly) return ['caller', 'postgres'];
  if (action?.kind === 'notify' || action?.kind === 'cancel') return ['caller', 'postgres'];
  return actionsOfCallers.includes(action?.kind ?? '') ? ['caller'] : [];
}

export function toKind({ by, action, resource, keys = [] }: SimulatedCall): string {
  const blur = (text: string) => text.replace(/[0-9A-Z]{26}|[0-9a-f]{16,}|\d+/g, '?');
  return [by, action, blur(resource), ...new Set(keys.map(blur).sort())].join(' ');
}
