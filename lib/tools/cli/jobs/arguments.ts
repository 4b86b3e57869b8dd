// How a command selects jobs: by `NAME KEY`, by an id, or by `NAME` and filters.

import { fatal } from '../../../core/failures/failure.ts';
import { createJobId, parseJobName } from '../../../core/stored/job-keys.ts';
import { tables } from '../../../core/stored/names.ts';
import { readJobOrThrow } from '../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import {
  type JobFilters,
  selectJobs,
  statusFilters,
} from '../../operations/jobs/actions/select.ts';
import { isJobId, requireJob } from '../../operations/jobs/rows.ts';
import type { Source } from '../../operations/source.ts';
import { type Arguments, defineSinceOption, type OptionValues, parseTime } from '../command.ts';
import { unknownNameError, usageError } from '../errors.ts';

export const jobArguments: Arguments = {
  usage: 'NAME KEY',
  help: "the job's name and its key. Its id works in place of both",
  min: 1,
  max: 2,
};

export const namesOneJob = ([name = '', key]: readonly string[]): boolean =>
  key !== undefined || isJobId(name);

/** @throws Failure `name-unknown` or `job-missing` */
export async function findJob(
  source: Source,
  [name = '', key]: readonly string[],
): Promise<JobRow> {
  const { store } = source.backend;
  if (key === undefined && isJobId(name)) return requireJob(store, name);
  await checkJobName(source, name);
  const advice = `"lanekeeper jobs list ${name}" shows each job's key or id`;
  if (key === undefined) throw usageError(`expected a KEY after "${name}". ${advice}`);
  const job = await readJobOrThrow(store, createJobId(name, key));
  if (job !== undefined) return job;
  if (isJobId(key) && parseJobName(key) === name) return requireJob(store, key);
  throw fatal('job-missing', `there is no ${name} with the key "${key}". ${advice}`);
}

/** A name that was removed from the config is accepted while it has jobs, so that they can be cancelled. */
export async function checkJobName(source: Source, name: string): Promise<void> {
  const known = source.catalog.jobs.map((job) => job.name);
  if (known.includes(name) || (await hasJobs(source, name))) return;
  throw unknownNameError('job', name, known);
}

export async function hasJobs(source: Source, name: string): Promise<boolean> {
  if (source.backend.store.knows(tables.jobs))
    for await (const _job of selectJobs(source, { name }, () => {})) return true;
  return false;
}

export const filterOptions = {
  status: { type: 'string', value: 'STATUS', help: `one of ${statusFilters.join(', ')}` },
  error: {
    type: 'string',
    value: 'ERROR',
    help: 'only the error with this id, such as TypeError.56f223, or all errors with this name, such as TypeError',
  },
  since: defineSinceOption('failed or last changed'),
  group: { type: 'string', value: 'KEY', help: 'only jobs of this group' },
} as const;

export async function parseFilters(
  source: Source,
  name: string,
  { error, group, ...options }: OptionValues<typeof filterOptions>,
): Promise<JobFilters> {
  const status = statusFilters.find((each) => each === options.status);
  if (status !== options.status)
    throw usageError(`--status must be ${filterOptions.status.help}, got "${options.status}"`);
  const since = parseTime('--since', options.since, source.backend.clock.now());
  await checkJobName(source, name);
  return { name, status, error, since, group };
}
