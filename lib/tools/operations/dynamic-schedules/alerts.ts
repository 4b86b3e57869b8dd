/*
 * Reports the dynamic schedules that are overdue, and those that nothing runs. A job can have any number of schedules,
 * so we read only the first entries of the index `due`, and give each job one alert.
 */

import { listDueKeys } from '../../../core/stored/index-keys.ts';
import { dueIndex } from '../../../core/stored/names.ts';
import { parseCollectionName } from '../../../core/stored/schedule-keys.ts';
import { thresholds } from '../../../core/telemetry/metric-names.ts';
import type { Instant } from '../../../core/time.ts';
import { formatCommand } from '../action.ts';
import { type Alert, reportUnreadable } from '../alert.ts';
import { isRemoved, runsDynamicSchedules } from '../catalog.ts';
import { formatCount, formatDistance, pickVerb } from '../format.ts';
import { itemsPerShard, readShards } from '../indexes.ts';
import { tryRead } from '../read-result.ts';
import type { JobSource } from '../source.ts';
import { code, listParts, say } from '../text.ts';

/** Each name takes 8 queries, so we count the stranded schedules of only this many names, and just list the others. */
const maxNames = 10;

/** Returns an alert for each job of the catalog that has overdue dynamic schedules. */
export async function checkOverdueSchedules(source: JobSource): Promise<readonly Alert[]> {
  const jobs = source.catalog.jobs.filter((job) => job.dynamicSchedules);
  return (await Promise.all(jobs.map(({ name }) => checkOverdue(source, name)))).flat();
}

async function checkOverdue(source: JobSource, name: string): Promise<readonly Alert[]> {
  const now = source.backend.clock.now();
  const entries = await readDueEntries(source, name, (now - thresholds.overdue) as Instant);
  if (entries.kind === 'failed')
    return [reportUnreadable(`the schedules of ${name}`, entries.reason)];
  if (entries.value.length === 0) return [];
  const oldest = Math.min(...entries.value.map((entry) => Number(entry['dueAt'])));
  return [
    {
      kind: 'schedule',
      name,
      title: say`${formatCount(entries, 'dynamic schedule')} of ${name} ${pickVerb(entries, 'is', 'are')} overdue`,
      detail: say`The oldest run was due ${formatDistance(oldest, now)}. Check that the EventBridge rule of the function that starts scheduled jobs is enabled, and that its queue ${code('due-schedules')} is being read. Then look for errors in that function's log.`,
      link: { label: 'Open schedules', to: { kind: 'schedules', name, problem: 'overdue' } },
      command: formatCommand(source, 'doctor'),
    },
  ];
}

/**
 * Returns alerts for the *stranded* schedules, whose job is no longer deployed or no longer allows them.
 *
 * @param notedNames - the names in the name rows, where `@report` stands for the schedules of the job `report`
 */
export async function checkStrandedSchedules(
  source: JobSource,
  notedNames: readonly string[],
): Promise<readonly Alert[]> {
  const names = notedNames
    .flatMap((name) => parseCollectionName(name) ?? [])
    .filter((name) => !runsDynamicSchedules(source.catalog, name));
  const counted = names.slice(0, maxNames).map((name) => checkStranded(source, name));
  const alerts = (await Promise.all(counted)).flat();
  const others = names.slice(maxNames);
  if (others.length === 0) return alerts;
  const title = say`${formatCount(others.length, 'more job')} may have schedules that can't run`;
  const detail = say`This concerns ${listParts(others)}.`;
  const command = formatCommand(source, 'schedules list', others.slice(0, 1));
  return [...alerts, { kind: 'removed', title, detail, command }];
}

async function checkStranded(source: JobSource, name: string): Promise<readonly Alert[]> {
  const entries = await readDueEntries(source, name);
  if (entries.kind === 'failed')
    return [reportUnreadable(`the schedules of ${name}`, entries.reason)];
  if (entries.value.length === 0) return [];
  const cause = isRemoved(source.catalog, name) ? 'is not deployed' : "doesn't allow them";
  return [
    {
      kind: 'removed',
      name,
      title: say`The dynamic schedules of ${name} can't run, because ${name} ${cause}`,
      detail: say`This concerns ${formatCount(entries, 'schedule')}. To resume the runs, deploy ${name} with the setting ${code('dynamicSchedules')}. If the runs are no longer needed, remove the schedules with ${code('schedules remove')} and ${code('--all')}.`,
      link: { label: 'Open schedules', to: { kind: 'schedules', name, type: 'dynamic' } },
      command: formatCommand(source, 'schedules list', [name], { type: 'dynamic' }),
    },
  ];
}

/** Reads the first entries of the job's schedules whose next run is at `endAt` or earlier. */
function readDueEntries({ backend }: JobSource, name: string, endAt?: Instant) {
  const query = { index: dueIndex.index, endAt, limit: itemsPerShard.overview };
  return tryRead(() => readShards(backend.store, listDueKeys(`schedule#${name}`), query));
}
