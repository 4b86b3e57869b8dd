import { checkConfig, configFailure, listDefinitions, listTables } from '../config/check-config.ts';
import type { Config } from '../config/config.ts';
import { targets } from '../core/resources.ts';
import { seconds } from '../core/time.ts';
import { toQueueName } from '../definitions/definition.ts';
import { describeJobs } from '../jobs/deployment.ts';
import { groupByQueue } from '../jobs/shared-queues.ts';
import { describeCatalog } from '../operations/catalog.ts';
import type { Catalog } from '../operations/source.ts';
import type { DeployedJobs } from '../ports/backend.ts';
import type { TableReference } from '../ports/table.ts';

/** A project's config without its code, so that a worker process can send it to the dev server. */
export interface DevPlan {
  /** The address of each queue is its name without the prefix. */
  readonly catalog: Catalog;
  readonly deployedJobs: DeployedJobs;
  readonly queues: readonly QueueSpec[];
  readonly tables: readonly TableReference[];
}

export interface QueueSpec {
  /** `commands` is the queue of a job, and `own` is one of the user's own queues. */
  readonly role: 'commands' | 'consumer' | 'own';
  /** The name of the job, consumer or queue in the config. */
  readonly key: string;
  /** The queue's name without the prefix. */
  readonly name: string;
  /** The names of the jobs whose commands it receives. */
  readonly jobs?: readonly string[];
}

/** These are shorter than in a container, because a developer waits for each takeover and reload. */
export const workerTimes = {
  leaseDuration: seconds(20),
  shutdownTimeout: seconds(3),
  /** A worker that has not shut down after this time is killed. Its code probably blocks the event loop. */
  killTimeout: seconds(15),
  restartDelay: seconds(2),
} as const;

/** @throws the failures of `checkConfig`, and `config-invalid` for an empty config */
export function createDevPlan(config: Config): DevPlan {
  checkConfig(config);
  const definitions = listDefinitions(config);
  if (definitions.length === 0)
    throw configFailure('the config needs at least one job, consumer or queue');
  const { jobs = [], consumers = [], queues = [] } = config;
  const commandQueues = [...groupByQueue(jobs)].map(([key, ownJobs]) => ({
    role: 'commands' as const,
    key,
    name: `${targets.commands(key)}.fifo`,
    jobs: ownJobs.map(({ name }) => name),
  }));
  const otherQueues = [...consumers, ...queues].map((definition) => ({
    role: definition.kind === 'consumer' ? ('consumer' as const) : ('own' as const),
    key: definition.name,
    name: toQueueName(definition),
  }));
  return {
    catalog: describeCatalog(config),
    deployedJobs: describeJobs(jobs),
    queues: [...commandQueues, ...otherQueues],
    tables: listTables(definitions),
  };
}
