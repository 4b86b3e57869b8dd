/*
 * Builds the environment variables that tell a function, or the command line, about the resources of its deployment.
 *
 * Real names and ids are known only after a deployment. The CDK construct therefore passes CloudFormation references as
 * the values, and the code that writes the manifest for Terraform passes placeholders.
 */

import type { NameMap } from '../aws/settings.ts';
import { containerMapping, environmentVariables } from '../core/resources/environment.ts';
import { tables, targets } from '../core/stored/names.ts';
import type { Targets } from './access/statements.ts';
import { listTopicTargets } from './built-ins.ts';
import type { Plan } from './plan.ts';
import { hasDueSchedulesQueue } from './topology.ts';

export const sourceMapEnvironment = { NODE_OPTIONS: '--enable-source-maps' } as const;

type Variable = keyof typeof environmentVariables;

/**
 * Turns values such as `{ bucket }` into variables such as `LANEKEEPER_BUCKET`, and leaves out undefined values.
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
 * Returns the value of `LANEKEEPER_MAPPINGS`, which tells `lanekeeper doctor` the ids of the event source mappings.
 * Each key is the logical name of a queue, such as `job-invoice`. The exception is the key `relay`, for the built-in
 * function that reads the DynamoDB stream.
 */
export function listMappings(plan: Plan, getMappingId: (functionId: string) => string): NameMap {
  const { workers, builtIns } = plan;
  const ofWorkers = workers.map(({ id, runOn }) => [
    id,
    // Containers poll their queue themselves, so they get a marker instead of an id.
    runOn === 'container' ? containerMapping : getMappingId(id),
  ]);
  return {
    ...Object.fromEntries(ofWorkers),
    ...(builtIns.relay && { relay: getMappingId(builtIns.relay.id) }),
    ...(builtIns.timer && { [targets.wakeUps]: getMappingId(builtIns.timer.id) }),
    ...(hasDueSchedulesQueue(plan) && { [targets.dueSchedules]: getMappingId('schedules') }),
  };
}

/** Returns the tables and the targets (queues and topics, by logical name) that the command line works with. */
export function listOperatedResources({ workers, topics, builtIns: { relay } }: Plan): {
  readonly tables: readonly string[];
  readonly targets: Targets;
} {
  const queues = workers.map(({ id }) => [id, { kind: 'queue', name: id }]);
  return {
    // The relay exists only if the deployment has jobs, and then uses both of lanekeeper's tables. Without jobs, there
    // is only the table `messages`.
    tables: relay?.tables ?? [tables.messages],
    targets: { ...listTopicTargets(topics), ...relay?.targets, ...Object.fromEntries(queues) },
  };
}
