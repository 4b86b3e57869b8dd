/*
 * Tells the command line and the web console which jobs and queues a deployment has. That list is the *catalog*, and we
 * rebuild it from the environment variables that the deployment provides:
 *
 * - `LANEKEEPER_TARGETS` maps each *target*, a logical name such as `job-invoice`, to the URL or ARN of a queue or
 *   topic.
 * - `LANEKEEPER_CATALOG` lists the jobs with their settings, as JSON.
 */

import {
  type EnvironmentVariables,
  type NameMap,
  readOptionalNameMap,
  resolveTargets,
} from '../aws/settings.ts';
import { unavailable } from '../core/failures/failure.ts';
import type { Backend, DeployedJob } from '../core/ports/backend.ts';
import { environmentVariables } from '../core/resources/environment.ts';
import { targets } from '../core/stored/names.ts';
import type { Duration } from '../core/time.ts';
import { tryParseJson } from '../core/values/json.ts';
import type { Catalog, CatalogJob, CatalogQueue } from './catalog.ts';
import { formatQueueId } from './topology.ts';

/**
 * Builds the catalog of a deployment. If `LANEKEEPER_CATALOG` is missing, we infer the names and concurrency limits of
 * the jobs from the other variables, but their groups stay unknown.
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
 * Returns the value of `LANEKEEPER_CATALOG`.
 *
 * The JSON includes the names of the notifications that each job can wait for, and those names may contain any text. So
 * we escape the brace in `${` and `%{`, which Terraform would take for a placeholder. We also escape `'`, which would
 * end a quoted string in a shell.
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
  const variable = environmentVariables.catalog;
  throw unavailable(
    'setting-malformed',
    `the environment variable ${variable} must be a JSON list of jobs, got ${json.slice(0, 100)}. Set it to the output of: jq -r .commandLine.environment.${variable} .lanekeeper/build/manifest.json`,
    { facts: { variable } },
  );
}

/** Takes the jobs from `LANEKEEPER_JOBS`, which has only some of their settings, or else from the `job-…` targets. */
async function inferJobs(backend: Backend, env: EnvironmentVariables, addresses: NameMap) {
  const deployed = env[environmentVariables.jobs] ? await backend.readDeployedJobs?.() : undefined;
  const names = deployed
    ? Object.keys(deployed)
    : Object.keys(addresses).flatMap((target) => removePrefix(target, targets.job('')) ?? []);
  return names.map((name) => inferJob(name, deployed?.[name]));
}

function inferJob(name: string, { limit, dynamicSchedules }: DeployedJob = {}): CatalogJob {
  const interval = limit?.interval as Duration | undefined;
  // `LANEKEEPER_JOBS` doesn't say whether a limit applies separately to each key, so we assume that it does.
  const job = { name, limit: limit && { ...limit, interval, hasKey: true }, notifications: [] };
  return dynamicSchedules ? { ...job, dynamicSchedules } : job;
}

/**
 * Lists each queue once, although several targets can have its address. Suppose that the jobs `a` and `b` share the
 * queue `small`. The targets `job-a`, `job-b` and `job-small` then become one queue named `small`, with both jobs.
 */
function listQueues(addresses: NameMap, jobs: readonly CatalogJob[], logGroups: NameMap) {
  const byAddress = new Map<string, CatalogQueue>();
  for (const [target, address] of Object.entries(addresses)) {
    if (!isReadQueue(target, address)) continue;
    const { kind, name } = parseTargetName(target);
    const isJob = kind === 'job' && jobs.some((job) => job.name === name);
    const known = byAddress.get(address) ?? { name, kind, address, jobs: [] };
    // A target that names a job adds that job to the queue. Any other target gives the queue its name.
    const added = isJob ? { jobs: [...known.jobs, name] } : { name };
    byAddress.set(address, { ...known, ...added, logGroup: logGroups[target] ?? known.logGroup });
  }
  return [...byAddress.values()];
}

/** Whether the target is a queue that a job, a consumer or a handler reads. */
function isReadQueue(target: string, address: string): boolean {
  const others: readonly string[] = [
    targets.events,
    targets.wakeUps,
    targets.dueSchedules,
    targets.deadLetters,
  ];
  if (others.includes(target) || target.startsWith(targets.outbox(''))) return false;
  // A queue's address is a URL or an SQS ARN. This rules out topics and event buses.
  return /^(https?:|arn:[\w-]+:sqs:)/.test(address);
}

/**
 * Splits a target such as `job-invoice` into its kind and name. A target without such a prefix is the id of a
 * `QueueFunction`, the CDK construct that deploys a single handler with its queue.
 */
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
