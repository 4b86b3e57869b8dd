/*
 * Removes one dynamic schedule, or many, for an operator. This needs no config, so it works for jobs that are no longer
 * deployed. An action removes only the schedules of its preview, and leaves alone any that were saved again since.
 */

import { forEachConcurrently } from '../../../core/concurrency.ts';
import { fatal } from '../../../core/failures/failure.ts';
import { createScheduleRowId } from '../../../core/stored/schedule-keys.ts';
import { createEngine } from '../../../jobs/engine/create-engine.ts';
import type { Engine } from '../../../jobs/engine/engine.ts';
import { removeSchedule } from '../../../jobs/schedules/dynamic-row.ts';
import type { ActionOutcome } from '../action.ts';
import { runsDynamicSchedules } from '../catalog.ts';
import { formatCount, formatError, formatNumber, pickVerb } from '../format.ts';
import type { ActionPreview, Call } from '../operation.ts';
import type { JobSource } from '../source.ts';
import { code, joinSentences, listPresent, say, type Text } from '../text.ts';
import { readScheduleEntries, type ScheduleEntry, type ScheduleFilters } from './entries.ts';
import { checkNameOfSchedules, findDynamicRow, type ScheduleName } from './list.ts';

export interface Removal extends ScheduleName {
  /** That of the schedule in the preview. */
  readonly incarnation?: string | undefined;
}

export interface BulkRemoval extends ScheduleFilters {
  readonly name: string;
  readonly all: boolean;
  /** The schedules of the preview. */
  readonly schedules?: ScheduleEntry[] | undefined;
}

/** `changed` means that the schedule was saved again after the preview. */
type Result = 'removed' | 'missing' | 'changed';

const concurrency = 16;

/** The most schedules that one click in the console removes. It is also how many entries we read at a time. */
const maxConsoleSchedules = 10_000;

const jobsContinue = say`Jobs that were already submitted continue.`;

/** @throws Failure `name-unknown` */
export async function previewRemoval(
  source: JobSource,
  request: Removal,
): Promise<ActionPreview<Removal>> {
  const { name, key } = request;
  const wording = { title: `Remove the schedule ${JSON.stringify(key)}?`, button: 'Remove' };
  const row = await findDynamicRow(source, request);
  if (row === undefined) {
    await checkNameOfSchedules(source, name);
    return { ...wording, ...explainMissing(source, request), isPossible: false };
  }
  const effects = listPresent(
    say`This permanently deletes the schedule and its input. Only your code can create it again.`,
    runsDynamicSchedules(source.catalog, name) &&
      say`The schedule submits no more ${name} jobs at ${code(row.cron)} (${row.timeZone}).`,
    row.tenant !== undefined && say`It belongs to the tenant ${code(row.tenant)}.`,
    jobsContinue,
  );
  return { ...wording, effects, isPossible: true, pins: { incarnation: row.incarnation } };
}

function explainMissing({ catalog }: JobSource, { name, key }: ScheduleName) {
  const schedules = catalog.jobs.find((job) => job.name === name)?.schedules;
  if (schedules?.some((schedule) => schedule.name === key)) {
    const advice = say`This is a static schedule. To remove it, delete it from the job's setting ${code('schedules')}, and deploy.`;
    return { effects: [advice], would: 'refused' } as const;
  }
  return { effects: [say`The job has no schedule with this key.`], would: 'unchanged' } as const;
}

export async function applyRemoval(
  { backend }: JobSource,
  { name, key, incarnation }: Removal,
): Promise<ActionOutcome> {
  if (incarnation === undefined)
    throw fatal('request-invalid', 'the request must have the schedule of its preview');
  const rowId = createScheduleRowId(name, key);
  const outcomes: Readonly<Record<Result, ActionOutcome>> = {
    removed: { kind: 'done', message: say`Removed the schedule.` },
    missing: { kind: 'unchanged', message: say`The schedule has already been removed.` },
    changed: {
      kind: 'stale',
      message: say`Nothing was removed, because the schedule was saved again after the preview.`,
    },
  };
  return outcomes[await removeIfUnchanged(createEngine(backend), { rowId, incarnation })];
}

async function removeIfUnchanged(engine: Engine, entry: ScheduleEntry): Promise<Result> {
  let result: Result = 'missing';
  await removeSchedule(engine, entry.rowId, (row) => {
    if (row === undefined) return false;
    result = row.incarnation === entry.incarnation ? 'removed' : 'changed';
    return result === 'removed';
  });
  return result;
}

/** @throws Failure `usage-wrong`, `name-unknown`, `tenants-missing` or `tenant-invalid` */
export async function previewBulkRemoval(
  source: JobSource,
  request: BulkRemoval,
  { caller }: Call,
): Promise<ActionPreview<BulkRemoval>> {
  const { name, tenant } = request;
  checkSelection(request);
  const schedules = await selectSchedules(source, request, caller === 'console');
  if (schedules === undefined) {
    const advice = say`One click removes at most ${formatNumber(maxConsoleSchedules)} schedules. Run ${code('lanekeeper schedules remove')} in a terminal, which has no such limit.`;
    const title = 'Remove all matching schedules?';
    return { title, button: 'Remove', effects: [advice], isPossible: false };
  }
  const count = formatCount(schedules.length, 'schedule');
  const wording = { title: `Remove ${count}?`, button: `Remove ${count}` };
  if (schedules.length === 0) {
    await checkNameOfSchedules(source, name);
    const effects = [say`There is no dynamic schedule to remove.`];
    return { ...wording, effects, isPossible: false, would: 'unchanged' };
  }
  const owner = tenant !== undefined && say` for the tenant ${code(tenant)}`;
  const effects = [
    say`This permanently deletes ${count} of the job ${name}${owner}, including ${pickVerb(schedules.length, 'its input', 'their inputs')}. Only your code can create a schedule again.`,
    runsDynamicSchedules(source.catalog, name)
      ? say`The job is deployed and allows these schedules, so this stops runs that would otherwise happen.`
      : say`Nothing runs these schedules now. They would run again if you deployed ${name} with ${code('dynamicSchedules')}.`,
    jobsContinue,
  ];
  // On a real deployment, the web console makes the operator type the number of schedules to confirm.
  const confirmation = source.kind === 'deployment' ? String(schedules.length) : undefined;
  return { ...wording, effects, isPossible: true, confirmation, pins: { schedules } };
}

/** A forgotten key must not remove all of a job's schedules. */
export function checkSelection({ all, tenant }: Pick<BulkRemoval, 'tenant'> & { all?: unknown }) {
  if (Boolean(all) !== (tenant !== undefined)) return;
  throw fatal('usage-wrong', 'choose the schedules with exactly one of KEY, --tenant and --all');
}

/** Returns `undefined` if the selection `isBounded`, and has too many schedules. */
async function selectSchedules(
  source: JobSource,
  filters: ScheduleFilters,
  isBounded: boolean,
): Promise<ScheduleEntry[] | undefined> {
  // A schedule that is saved while we read can appear twice, and its later entry is the current one.
  const entries = new Map<string, ScheduleEntry>();
  for (let after: string | undefined; ;) {
    const { kind, value } = await readScheduleEntries(source, filters, maxConsoleSchedules, after);
    for (const entry of value) entries.set(entry.rowId, entry);
    if (kind === 'read') return [...entries.values()];
    if (isBounded) return undefined;
    after = value.at(-1)?.incarnation;
  }
}

export async function applyBulkRemoval(
  { backend }: JobSource,
  { schedules }: BulkRemoval,
  { caller, onProgress }: Call,
): Promise<ActionOutcome> {
  if (schedules === undefined || (caller === 'console' && schedules.length > maxConsoleSchedules))
    throw fatal('request-invalid', 'the request must have the schedules of its preview');
  const engine = createEngine(backend);
  const total = formatCount(schedules.length, 'schedule');
  const counts: Record<Result, number> = { removed: 0, missing: 0, changed: 0 };
  let failure: Text | undefined;
  try {
    await forEachConcurrently(schedules, concurrency, async (entry) => {
      const result = await removeIfUnchanged(engine, entry);
      counts[result] += 1;
      onProgress?.(`${formatNumber(counts.removed + counts.missing + counts.changed)} of ${total}`);
    });
  } catch (error) {
    failure = say`It is safe to repeat the removal, which has stopped because of this error: ${formatError(error)}`;
  }
  const { removed, missing, changed } = counts;
  const message = joinSentences(
    say`Removed ${formatNumber(removed)} of ${total}.`,
    missing > 0 && say`${formatCount(missing, 'schedule')} had already been removed.`,
    changed > 0 &&
      say`${formatCount(changed, 'schedule was', 'schedules were')} saved again after the preview, and ${pickVerb(changed, 'was', 'were')} left alone.`,
    failure,
  );
  if (failure !== undefined || changed > 0) return { kind: 'refused', message };
  return { kind: removed > 0 ? 'done' : 'unchanged', message };
}
