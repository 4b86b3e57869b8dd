// What each function may do with the rows and objects of jobs. The condition `dynamodb:LeadingKeys` limits a role to
// the partitions that match some patterns, in which `*` stands for any text and `?` for one character.

import type { aws_iam as iam } from 'aws-cdk-lib';
import { settingFailure } from '../core/failure.ts';
import type { Job } from '../jobs/define-job.ts';
import { listLineNames } from '../jobs/deployment.ts';
import { getDefinition } from '../jobs/get-definition.ts';
import { allow, grantObjects, grantTable } from './grants.ts';
import type { Lanekeeper } from './lanekeeper.ts';
import type { HandlerTable } from './props.ts';

const hash = '?'.repeat(32);

/** Matches the ids of one kind of job. `copy-*` would also match the jobs of `copy-all`. */
export const getJobIdPattern = (jobName: string): string => `${jobName}-${hash}`;

export const jobRows: readonly string[] = ['job#*'];

/** An existing table may hold other data too, and `group#*` would match a key as common as `group#admins`. */
export const lineRows: readonly string[] = [`group#*#${hash}`, `limit#*#${hash}`];

export const batchRows: readonly string[] = ['children#*#*'];

/** Matches all of lanekeeper's rows in the jobs table. */
export const allJobRows: readonly string[] = [...jobRows, ...lineRows, ...batchRows];

/**
 * Lets a role read and write some rows of the jobs table. It can query and delete only those of lines and batches, so
 * it can neither list jobs nor remove one.
 */
export function grantJobRows(
  grantee: iam.IGrantable,
  table: HandlerTable,
  rows: readonly string[],
): iam.Grant {
  // The keys of a transaction may be checked together, so the first condition admits all rows, and the second narrows it.
  allow(grantee, ['dynamodb:Query', 'dynamodb:DeleteItem'], [table.tableArn], {
    'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': rows },
    'ForAnyValue:StringLike': { 'dynamodb:LeadingKeys': ['group#*', 'limit#*', 'children#*'] },
  });
  // Updating a row can also create or replace it, so it would gain nothing to withhold `put`.
  return grantTable(grantee, table, ['read', 'put', 'update', 'check'], rows);
}

/** What a worker may reach besides its own jobs. */
export interface WorkerReach {
  readonly ownJobs: readonly Job[];
  /** Its own jobs and their `nextJobs`. */
  readonly submitted: readonly Job[];
  /** The jobs whose rows it writes and whose commands it sends: those that it submits, or gives a turn or a slot. */
  readonly written: readonly Job[];
  /** The jobs whose lines it writes. */
  readonly lineOwners: readonly Job[];
}

/**
 * A worker passes the turn of its group to the next job, which may be of another kind. That job then joins the line of
 * its own limit, where a free slot may go to a third kind. There it ends, since a job with a slot needs no other line.
 *
 * @throws Failure `setting-invalid` if a next job is not in `allJobs`
 */
export function findWorkerReach(ownJobs: readonly Job[], allJobs: readonly Job[]): WorkerReach {
  const submitted = unite(ownJobs, ...ownJobs.map((job) => findNextJobs(job, allJobs)));
  const inGroups = unite(ownJobs, findSharers('group', ownJobs, allJobs));
  const inLimits = findSharers('limit', inGroups, allJobs);
  const written = unite(submitted, inGroups, inLimits);
  return { ownJobs, submitted, written, lineOwners: unite(submitted, inGroups) };
}

const unite = (...lists: readonly (readonly Job[])[]): readonly Job[] => [...new Set(lists.flat())];

function findNextJobs(job: Job, allJobs: readonly Job[]): readonly Job[] {
  return getDefinition(job).nextJobs.map((name) => {
    const next = allJobs.find((other) => other.name === name);
    if (next !== undefined) return next;
    throw settingFailure(
      `job "${job.name}" has "${name}" in nextJobs, but the construct has no such job. Add it to jobs, or correct the name`,
    );
  });
}

function findSharers(line: 'group' | 'limit', jobs: readonly Job[], allJobs: readonly Job[]) {
  const names = new Set(jobs.flatMap((job) => listLineNames(job)[line] ?? []));
  return allJobs.filter((job) => names.has(listLineNames(job)[line] ?? ''));
}

/**
 * Lets a worker run its jobs, submit others, and pass turns and slots on.
 * @throws Failure `setting-invalid` if the keys don't fit into one IAM policy
 */
export function grantWorkerData(
  grantee: iam.IGrantable,
  { tables, bucket, relay }: Lanekeeper,
  { ownJobs, submitted, written, lineOwners }: WorkerReach,
  allJobs: readonly Job[],
): iam.Grant {
  const batches = ownJobs.map((job) => getBatchPattern(job, allJobs));
  const rows = [...listJobRows(written), ...listLineRows(lineOwners), ...batches];
  checkPolicySize(rows, written);
  // The relay's role reaches all rows already, and one role for all functions has little room in its policies.
  if (grantee.grantPrincipal !== relay.function.grantPrincipal)
    grantJobRows(grantee, tables.jobs, rows);
  const objects = [...listObjects('inputs', submitted), ...listObjects('results', ownJobs)];
  grantObjects(grantee, bucket, objects, ['read', 'write']);
  const histories = ownJobs.map(({ name }) => `history#${getJobIdPattern(name)}`);
  return grantTable(grantee, tables.messages, ['put'], histories);
}

/** Any job may have children. The short pattern leaves room for more kinds on one queue, if it matches no other kind. */
function getBatchPattern({ name }: Job, allJobs: readonly Job[]): string {
  const isAmbiguous = allJobs.some((other) => other.name.startsWith(`${name}-`));
  return isAmbiguous ? `children#${getJobIdPattern(name)}#*` : `children#${name}-*`;
}

export function listJobRows(jobs: readonly Job[]): readonly string[] {
  return jobs.map(({ name }) => `job#${getJobIdPattern(name)}`);
}

export function listLineRows(jobs: readonly Job[]): readonly string[] {
  const lines = jobs.flatMap((job) => Object.entries(listLineNames(job)));
  return [...new Set(lines.flatMap(([line, name]) => (name ? `${line}#${name}#*` : [])))];
}

export function listObjects(folder: 'inputs' | 'results', jobs: readonly Job[]): readonly string[] {
  return jobs.map(({ name }) => `${folder}/${getJobIdPattern(name)}/*`);
}

/** The keys must be in one statement. A managed policy holds 6,144 characters (IAM user guide, "IAM and AWS STS quotas"). */
const maxKeysLength = 5_500;

function checkPolicySize(rows: readonly string[], jobs: readonly Job[]): void {
  const { length } = JSON.stringify(rows);
  if (length <= maxKeysLength) return;
  throw settingFailure(
    `the worker of job "${jobs[0]?.name}" uses ${jobs.length} kinds of jobs, whose keys take ${length} characters, but its policy has room for ${maxKeysLength}. Split its sharedQueue, list fewer nextJobs, or share its group or limit with fewer kinds`,
  );
}
