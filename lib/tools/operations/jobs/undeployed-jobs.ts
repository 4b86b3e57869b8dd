/*
 * Reports unfinished jobs that nothing will run, because the deployment's config doesn't list their name. The names
 * come from the rows that jobs/outbox/undeployed-jobs.ts keeps for the alarm `EngineLate`. Those rows also lead to
 * the dynamic schedules that nothing will run.
 */

import { unfinishedPartitions } from '../../../core/stored/index-keys.ts';
import { tables } from '../../../core/stored/names.ts';
import { parseCollectionName } from '../../../core/stored/schedule-keys.ts';
import { readJobNames } from '../../../jobs/outbox/undeployed-jobs.ts';
import { formatCommand } from '../action.ts';
import { type Alert, reportUnreadable } from '../alert.ts';
import { isRemoved } from '../catalog.ts';
import { checkStrandedSchedules } from '../dynamic-schedules/alerts.ts';
import { formatCount, pickVerb } from '../format.ts';
import { itemsPerShard, readDue } from '../indexes.ts';
import { joinResults, listItems, success, tryRead } from '../read-result.ts';
import type { JobSource } from '../source.ts';
import { code, say } from '../text.ts';

/** Each name takes 24 queries, so we count the jobs of only this many names, and just list some of the others. */
const maxNames = 10;

/** @param source - its `catalog` must list all deployed jobs, because any job that is missing there counts as removed */
export async function checkUndeployedJobs(source: JobSource): Promise<readonly Alert[]> {
  const rows = await tryRead(async () => success(await readNotedNames(source)));
  if (rows.kind === 'failed')
    return [reportUnreadable('whether all unfinished jobs are deployed', rows.reason)];
  const names = selectRemovedNames(source, rows.value);
  const alerts = await Promise.all([
    ...names.slice(0, maxNames).map((name) => checkName(source, name)),
    checkStrandedSchedules(source, rows.value),
  ]);
  return [...alerts.flat(), ...listOtherNames(source, names.slice(maxNames))];
}

/** Returns the names that are no longer deployed. A name leaves this list some time after its last job has finished. */
export async function readRemovedNames(source: JobSource): Promise<readonly string[]> {
  return selectRemovedNames(source, await readNotedNames(source));
}

/** Besides the names of jobs, the result has names such as `@report`, which stand for a job's dynamic schedules. */
async function readNotedNames({ backend }: JobSource): Promise<readonly string[]> {
  // A deployment without jobs has no table `jobs`.
  if (!backend.store.knows(tables.jobs)) return [];
  const rows = await readJobNames(backend.store);
  return rows.map(({ name }) => name);
}

function selectRemovedNames({ catalog }: JobSource, names: readonly string[]): readonly string[] {
  return names.filter(
    (name) => parseCollectionName(name) === undefined && isRemoved(catalog, name),
  );
}

async function checkName(source: JobSource, name: string): Promise<readonly Alert[]> {
  const read = (partition: (typeof unfinishedPartitions)[number]) =>
    readDue(source.backend.store, `${partition}#${name}`, itemsPerShard.overview);
  const partitions = await Promise.all(unfinishedPartitions.map(read));
  const jobs = joinResults(partitions);
  if (jobs.kind === 'failed') return [reportUnreadable(`the ${name} jobs`, jobs.reason)];
  if (jobs.value.length === 0) return [];
  // One command can select only one of the two statuses. Once it has run, this alert suggests the other.
  const active = partitions[unfinishedPartitions.indexOf('run')];
  const activeCount = active ? listItems(active).length : 0;
  const status = activeCount > 0 ? 'active' : 'waiting';
  const hasBoth = activeCount > 0 && activeCount < jobs.value.length;
  const otherList = hasBoth && ' The waiting jobs are listed separately.';
  return [
    {
      kind: 'removed',
      name,
      title: say`${formatCount(jobs, `unfinished ${name} job`)} can't run, because ${name} is not deployed`,
      detail: say`Add ${code(name)} to this stack's config and deploy it, and ${pickVerb(jobs, 'the job continues', 'the jobs continue')}. If the work is not needed, or belongs to another stack, cancel it in this stack. A job that still counts as running must be cancelled by its key, with ${code('--force')}.${otherList}`,
      link: { label: 'Show jobs', to: { kind: 'jobs', status, name } },
      command: formatCommand(source, 'jobs list', [name], { status }),
    },
  ];
}

function listOtherNames(source: JobSource, names: readonly string[]): readonly Alert[] {
  const [first] = names;
  if (first === undefined) return [];
  const examples = names.slice(0, maxNames).join(', ');
  return [
    {
      kind: 'removed',
      title: say`${formatCount(names.length, 'more job name is', 'more job names are')} not deployed, and may have unfinished jobs`,
      detail: say`The list begins with ${examples}. A name leaves the list 10 minutes or more after its last job has finished.`,
      command: formatCommand(source, 'jobs list', [first]),
    },
  ];
}
