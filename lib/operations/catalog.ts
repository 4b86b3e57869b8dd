import type { Config } from '../config/config.ts';
import { targets } from '../core/resources.ts';
import type { Duration } from '../core/time.ts';
import { toQueueName } from '../definitions/definition.ts';
import type { Job } from '../jobs/define/define-job.ts';
import { listLineNames } from '../jobs/define/deployment.ts';
import { getDefinition } from '../jobs/define/get-definition.ts';
import { groupByQueue } from '../jobs/define/shared-queues.ts';
import type { Catalog, CatalogJob, CatalogLimit, CatalogQueue } from './source.ts';

/** Describes a config whose queues are in memory, where they have no prefix of a deployment. */
export function describeCatalog({ jobs = [], queues = [], consumers = [] }: Config): Catalog {
  const ofJobs = [...groupByQueue(jobs)].map(([name, own]): CatalogQueue => {
    const address = `${targets.commands(name)}.fifo`;
    return { name, kind: 'job', address, jobs: own.map((job) => job.name) };
  });
  const others = [...queues, ...consumers].map((definition): CatalogQueue => {
    return {
      name: definition.name,
      kind: definition.kind,
      address: toQueueName(definition),
      jobs: [],
    };
  });
  return { jobs: createCatalogJobs(jobs), queues: [...others, ...ofJobs] };
}

export function createCatalogJobs(jobs: readonly Job[]): readonly CatalogJob[] {
  return jobs.map((job) => {
    const { name, limit, notifications, schedules } = getDefinition(job);
    return {
      name,
      group: listLineNames(job).group,
      limit: limit && {
        name: limit.name,
        concurrency: limit.concurrency,
        interval: limit.interval as Duration | undefined,
        hasKey: limit.key !== undefined,
      },
      notifications: [...notifications.keys()],
      schedules: Object.entries(schedules).map(([name, { cron, timeZone = 'UTC' }]) => ({
        name,
        cron,
        timeZone,
      })),
    };
  });
}

/** Returns the name that a filter asks for, or else all. A job that was removed from the config can still be asked for. */
export function selectJobNames({ jobs }: Catalog, name?: string): readonly string[] {
  return name === undefined ? jobs.map((job) => job.name) : [name];
}

/** A catalog without any job says nothing about this one. The command line can work without a catalog. */
export function isRemoved({ jobs }: Catalog, jobName: string): boolean {
  return jobs.length > 0 && !jobs.some(({ name }) => name === jobName);
}

export function hasPostgres({ queues }: Catalog): boolean {
  return queues.some(({ target }) => target === targets.postgres);
}

export function listGroupNames({ jobs }: Catalog): readonly string[] {
  return [...new Set(jobs.flatMap(({ group }) => group ?? []))];
}

/** Lists each limit once, however many jobs share it. */
export function listLimits({ jobs }: Catalog): readonly CatalogLimit[] {
  const limits = jobs.flatMap(({ limit }) => limit ?? []);
  return [...new Map(limits.map((limit) => [limit.name, limit])).values()];
}
