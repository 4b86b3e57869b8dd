// What a function is told about its deployment. The construct fills in references, and the manifest placeholders.

import type { MonitoringSettings, NameMap } from '../aws/settings.ts';
import {
  canaryJobName,
  containerMapping,
  environmentVariables,
  targets,
} from '../core/resources.ts';
import type { Plan, PlannedFunction } from './plan.ts';

export const sourceMapEnvironment = { NODE_OPTIONS: '--enable-source-maps' } as const;

type Variable = keyof typeof environmentVariables;

/**
 * Returns the variables that `onAws` reads, without those that are undefined.
 *
 * @param toJson - formats each value that is not a string
 */
export function formatEnvironment(
  values: { readonly [Name in Variable]?: string | object | undefined },
  toJson: (value: object) => string = JSON.stringify,
): Record<string, string> {
  const environment: Record<string, string> = {};
  for (const [name, value] of Object.entries(values))
    if (value !== undefined)
      environment[environmentVariables[name as Variable]] =
        typeof value === 'string' ? value : toJson(value);
  return environment;
}

/** Returns the name under which a function writes its metrics. */
export function getMetricsSource({ id }: PlannedFunction): string {
  return id === targets.commands(canaryJobName) ? 'canary' : id;
}

/**
 * Returns the entries of `LANEKEEPER_MAPPINGS`: the id of each event source mapping by the target name of its queue,
 * and that of the relay.
 */
export function listMappings(
  { workers, builtIns }: Plan,
  getMappingId: (functionId: string) => string,
): NameMap {
  const ofWorkers = workers.map(({ id, runOn }) => [
    id,
    runOn === 'container' ? containerMapping : getMappingId(id),
  ]);
  return {
    ...Object.fromEntries(ofWorkers),
    ...(builtIns.relay && { relay: getMappingId(builtIns.relay.id) }),
    ...(builtIns.timer && { [targets.wakeUps]: getMappingId(builtIns.timer.id) }),
  };
}

/** Returns what the doctor needs to check a monitored deployment. `construct` is the deployment's name in metrics. */
export function describeMonitoring({ workers }: Plan, construct: string): MonitoringSettings {
  const containers = workers.filter(({ runOn }) => runOn === 'container');
  const timeouts = containers.map(({ id, timeout }) => [id, Math.ceil(timeout)]);
  return { construct, attemptTimeouts: Object.fromEntries(timeouts) };
}
