// Finds the job that an operator has named, either by its name and its key, or by its id.

import { fatal } from '../../../core/failures/failure.ts';
import { createJobId, parseJobName } from '../../../core/stored/job-keys.ts';
import { tables } from '../../../core/stored/names.ts';
import { listJobs } from '../../../jobs/client/list.ts';
import { readJobOrThrow } from '../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import type { JobSource } from '../source.ts';
import { refuseName } from '../unknown-name.ts';
import { isJobId, requireJob } from './rows.ts';

/** @throws Failure `name-unknown` or `job-missing` */
export async function findJob(
  source: JobSource,
  [name = '', key]: readonly (string | undefined)[],
): Promise<JobRow> {
  const { store } = source.backend;
  if (key === undefined && isJobId(name)) return requireJob(store, name);
  await checkJobName(source, name);
  const advice = `"lanekeeper jobs list ${name}" shows each job's key or id`;
  if (key === undefined) throw fatal('usage-wrong', `expected a KEY after "${name}". ${advice}`);
  const job = await readJobOrThrow(store, createJobId(name, key));
  if (job !== undefined) return job;
  if (isJobId(key) && parseJobName(key) === name) return requireJob(store, key);
  throw fatal('job-missing', `there is no ${name} with the key "${key}". ${advice}`);
}

/** A name that was removed from the config is accepted while it has jobs, so that they can be cancelled. */
export async function checkJobName(source: JobSource, name: string): Promise<void> {
  const known = source.catalog.jobs.map((job) => job.name);
  if (known.includes(name) || (await hasJobs(source, name))) return;
  throw refuseName('job', name, known);
}

export async function hasJobs({ backend }: JobSource, name: string): Promise<boolean> {
  const { store, clock } = backend;
  if (!store.knows(tables.jobs)) return false;
  const jobs = listJobs({ store, clock, observe() {} }, [{ name, groupName: undefined }], {});
  for await (const _job of jobs) return true;
  return false;
}
