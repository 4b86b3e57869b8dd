import { checkConfig, configFailure, listDefinitions, listTables } from '../config/check-config.ts';
import type { Config } from '../config/config.ts';
import { seconds } from '../core/time.ts';
import { describeJobs } from '../jobs/define/deployment.ts';
import { describeCatalog } from '../operations/catalog.ts';
import type { Catalog, CatalogQueue } from '../operations/source.ts';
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
  const catalog = describeCatalog(config);
  const listQueues = (kind: CatalogQueue['kind'], role: QueueSpec['role']): QueueSpec[] =>
    catalog.queues
      .filter((queue) => queue.kind === kind)
      .map(({ name, address, jobs }) => ({
        role,
        key: name,
        name: address,
        ...(kind === 'job' && { jobs }),
      }));
  return {
    catalog,
    deployedJobs: describeJobs(config.jobs ?? []),
    queues: [
      ...listQueues('job', 'commands'),
      ...listQueues('consumer', 'consumer'),
      ...listQueues('queue', 'own'),
    ],
    tables: listTables(definitions),
  };
}
