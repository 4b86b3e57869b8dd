import {
  type EnvironmentVariables,
  malformedVariableFailure,
  type NameMap,
  readOptionalNameMap,
  resolveTargets,
} from '../aws/settings.ts';
import type { Backend, DeployedJob } from '../core/ports/backend.ts';
import { environmentVariables, targets } from '../core/resources/resources.ts';
import type { Duration } from '../core/time.ts';
import { tryParseJson } from '../core/values/json.ts';
import type { Catalog, CatalogJob, CatalogQueue } from './catalog.ts';
import { formatQueueId } from './topology.ts';

/**
 * Builds the catalog of a deployment from its variables. The queues follow from the targets, and the jobs from
 * `LANEKEEPER_CATALOG`. Without that, the other variables still tell the names and limits of jobs, but not their
 * groups.
 *
 * @throws Failure `setting-malformed`
 */
export async function readDeployedCatalog(
  backend: Backend,
  env: EnvironmentVariables,
): Promise<Catalog> {
  const addresses = env[environmentVariables.targets] ? resolveTargets({}, env) : {};
  const published = env[environmentVariables.catalog];
  const jobs = published ? parseCatalogJobs(published) : await inferJobs(backend, env, addresses);
  const logGroups = readOptionalNameMap(environmentVariables.logGroups, env);
  const queues = listQueues(addresses, jobs, logGroups);
  return published ? { jobs, queues } : { jobs, queues, isInferred: true };
}

/**
 * Returns the value of `LANEKEEPER_CATALOG`. Any text can name a notification, so it escapes what Terraform would take
 * for a placeholder, and a shell for the end of a string.
 */
export function formatCatalogJobs(jobs: readonly CatalogJob[]): string {
  return JSON.stringify(jobs)
    .replaceAll(/(?<=[$%])\{/g, '\\u007b')
    .replaceAll("'", '\\u0027');
}

function parseCatalogJobs(json: string): readonly CatalogJob[] {
  const jobs: unknown = tryParseJson(json);
  const isJob = (job: CatalogJob | null) =>
    typeof job?.name === 'string' && Array.isArray(job.notifications);
  if (Array.isArray(jobs) && jobs.every(isJob)) return jobs;
  throw malformedVariableFailure(
    environmentVariables.catalog,
    `the list of jobs from "commandLine" in the manifest, got ${json.slice(0, 100)}`,
  );
}

async function inferJobs(backend: Backend, env: EnvironmentVariables, addresses: NameMap) {
  const deployed = env[environmentVariables.jobs] ? await backend.readDeployedJobs?.() : undefined;
  const names = deployed
    ? Object.keys(deployed)
    : Object.keys(addresses).flatMap((target) => removePrefix(target, targets.job('')) ?? []);
  return names.map((name) => inferJob(name, deployed?.[name]));
}

function inferJob(name: string, { limit }: DeployedJob = {}): CatalogJob {
  const interval = limit?.interval as Duration | undefined;
  return { name, limit: limit && { ...limit, interval, hasKey: true }, notifications: [] };
}

/** Jobs that share a queue each have a target with its address. One more target has the queue's own name. */
function listQueues(addresses: NameMap, jobs: readonly CatalogJob[], logGroups: NameMap) {
  const byAddress = new Map<string, CatalogQueue>();
  for (const [target, address] of Object.entries(addresses)) {
    if (!isReadQueue(target, address)) continue;
    const { kind, name } = parseTargetName(target);
    const isJob = kind === 'job' && jobs.some((job) => job.name === name);
    const known = byAddress.get(address) ?? { name, kind, address, jobs: [] };
    const added = isJob ? { jobs: [...known.jobs, name] } : { name };
    byAddress.set(address, { ...known, ...added, logGroup: logGroups[target] ?? known.logGroup });
  }
  return [...byAddress.values()];
}

/** Whether the target is a queue that a job, a consumer or a handler reads. */
function isReadQueue(target: string, address: string): boolean {
  const others: readonly string[] = [targets.events, targets.wakeUps, targets.deadLetters];
  if (others.includes(target) || target.startsWith(targets.outbox(''))) return false;
  return /^(https?:|arn:[\w-]+:sqs:)/.test(address);
}

/** Undoes `formatQueueId`. The target of a `QueueFunction` has the construct's id, without a prefix. */
function parseTargetName(target: string): Pick<CatalogQueue, 'kind' | 'name'> {
  if (target === targets.postgres) return { kind: 'postgres', name: target };
  for (const kind of ['job', 'consumer', 'queue'] as const) {
    const name = removePrefix(target, formatQueueId[kind](''));
    if (name !== undefined) return { kind, name };
  }
  return { kind: 'queue', name: target };
}

const removePrefix = (text: string, prefix: string) =>
  text.startsWith(prefix) ? text.slice(prefix.length) : undefined;
