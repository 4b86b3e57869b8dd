import { resolveTargets } from '../../../aws/settings.ts';
import type { Failure } from '../../../core/failures/failure.ts';
import { environmentVariables, needsFifo } from '../../../core/resources/resources.ts';
import type { PlannedQueue, Topology } from '../../../plan/topology.ts';
import { hasWorker } from '../../../plan/topology.ts';
import { checkResources, notFifoFailure } from '../../doctor/check-resources.ts';
import { createResources, type Resources } from './create-resources.ts';
import { findResources } from './find-resources.ts';

export interface ResourceSettings {
  /** The URL of the emulator. */
  readonly endpoint: string;
  /** The prefix of the names of all created resources. */
  readonly prefix: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Finds the resources that the environment variables name, or else creates them. Then it checks them.
 *
 * @throws AggregateError with one Failure for each problem
 */
export async function prepareResources(
  plan: Topology,
  settings: ResourceSettings,
): Promise<Resources> {
  const { endpoint } = settings;
  const resources = await findOrCreateResources(plan, settings);
  const { tables, bucket } = resources;
  throwIfAny(await checkResources({ endpoint, tables, bucket, targets: resources.targets }));
  return resources;
}

async function findOrCreateResources(
  plan: Topology,
  settings: ResourceSettings,
): Promise<Resources> {
  const { endpoint, prefix, env } = settings;
  if (env[environmentVariables.tables] !== undefined) {
    const queues = plan.queues.filter(
      (queue) => hasWorker(queue) || (queue.kind === 'timer' && plan.jobs.length > 0),
    );
    throwIfAny([...(await checkResources({ endpoint })), ...checkOwnQueues(queues, env)]);
    return findResources(endpoint, env, queues);
  }
  // Checking the bucket first gives a clear error if the emulator is not running.
  const bucket = `${prefix}-results`;
  const failures = await checkResources({ endpoint, bucket, tables: {}, targets: {} });
  throwIfAny(failures.filter(({ code }) => code !== 'bucket-missing'));
  return createResources({ ...plan, endpoint, prefix });
}

/** `checkResources` accepts a standard queue for a user's handler. Only the config says which of them expect order. */
function checkOwnQueues(queues: readonly PlannedQueue[], env: ResourceSettings['env']): Failure[] {
  if (env[environmentVariables.targets] === undefined) return [];
  return Object.entries(resolveTargets({}, env))
    .filter(([name]) => !needsFifo(name) && queues.some(({ id, fifo }) => id === name && fifo))
    .filter(([, address]) => !address.endsWith('.fifo'))
    .map(([name, id]) => notFifoFailure({ kind: 'queue', id, names: [name] }));
}

function throwIfAny(failures: readonly Failure[]): void {
  if (failures.length > 0)
    throw new AggregateError(failures, failures.map(({ message }) => message).join('; '));
}
