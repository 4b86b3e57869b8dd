import { checkConfig, configFailure, listDefinitions, listTables } from '../config/check-config.ts';
import type { Config } from '../config/config.ts';
import { targets } from '../core/resources.ts';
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
  readonly tables: readonly TableReference[];
}

/** These are shorter than in a container, because a developer waits for each crashed job and each reload. */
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
  if (definitions.length === 0 && config.postgres === undefined)
    throw configFailure('the config needs at least one job, consumer or queue');
  const { jobs, queues } = describeCatalog(config);
  return {
    catalog: {
      jobs,
      queues: config.postgres ? addPostgresQueues(queues, config.postgres.targets) : queues,
    },
    deployedJobs: describeJobs(config.jobs ?? []),
    tables: listTables(definitions),
  };
}

/** Adds the queue that wakes the relay, and one for each target that has none in the config. */
function addPostgresQueues(
  queues: readonly CatalogQueue[],
  targetNames: readonly string[],
): readonly CatalogQueue[] {
  const ofTargets = queues.filter(
    ({ kind, name }) => kind === 'queue' && targetNames.includes(name),
  );
  const others = targetNames.filter((target) => !ofTargets.some(({ name }) => name === target));
  return [
    ...queues.map((queue) =>
      ofTargets.includes(queue) ? { ...queue, target: targets.outbox(queue.name) } : queue,
    ),
    ...[targets.postgres, ...others.map(targets.outbox)].map(
      (name): CatalogQueue => ({
        name,
        kind: 'queue',
        address: `${name}.fifo`,
        jobs: [],
        target: name,
      }),
    ),
  ];
}

/** A queue that stands in for a target outside the config only collects its messages. */
export function hasHandler({ name, target }: CatalogQueue): boolean {
  return target !== name || target === targets.postgres;
}
