// What a function is told about its deployment. The construct fills in references, and the manifest placeholders.

import type { NameMap } from '../aws/settings.ts';
import {
  containerMapping,
  environmentVariables,
  tables,
  targets,
} from '../core/resources/resources.ts';
import type { Targets } from './access/statements.ts';
import { listTopicTargets } from './built-ins.ts';
import type { Plan } from './plan.ts';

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

/** Returns the tables and targets that the command line is told of. */
export function listOperatedResources({ workers, topics, builtIns: { relay } }: Plan): {
  readonly tables: readonly string[];
  readonly targets: Targets;
} {
  const queues = workers.map(({ id }) => [id, { kind: 'queue', name: id }]);
  return {
    tables: relay?.tables ?? [tables.messages],
    targets: { ...listTopicTargets(topics), ...relay?.targets, ...Object.fromEntries(queues) },
  };
}
