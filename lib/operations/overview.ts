import type { Store } from '../ports/store.ts';
import { listLimits } from './catalog.ts';
import { checkEvents } from './events.ts';
import { type Alert, type Findings, reportUnreadable } from './findings.ts';
import { checkFailedJobs, checkGroups, checkOverdue, type NameIndexes } from './jobs/alerts.ts';
import { type DueEntry, readDue, readFailed } from './jobs/indexes.ts';
import type { JobTotals, Overview } from './jobs/views.ts';
import { describeGroupLine } from './lines/group-lines.ts';
import { findGroups } from './lines/groups.ts';
import { readLimit } from './lines/limits.ts';
import { checkPostgres } from './postgres.ts';
import { checkQueues } from './queues/queues.ts';
import { checkSchedules } from './schedules.ts';
import { countItems, found, joinSections, listItems, mapSection, type Section } from './section.ts';
import type { Source } from './source.ts';

const severities: readonly Alert['severity'][] = ['error', 'warning', 'unknown'];

/** Lists what needs attention and the checks that passed, with the oldest lines, the counts of jobs, and the limits. */
export async function readOverview(source: Source): Promise<Overview> {
  const events = checkEvents(source);
  const [{ findings, ...jobs }, ...others] = await Promise.all([
    readJobParts(
      source,
      events.then(({ alerts }) => alerts.length > 0),
    ),
    checkQueues(source),
    events,
    checkSchedules(source),
    checkPostgres(source),
  ]);
  const all = [...findings, ...others];
  const alerts = [...all.flatMap((each) => each.alerts), ...checkCatalog(source)];
  return {
    alerts: severities.flatMap((severity) => alerts.filter((alert) => alert.severity === severity)),
    checks: all.flatMap(({ checks }) => checks),
    ...jobs,
  };
}

/** With an empty catalog, nothing is read and so no problem is found. This alert keeps that from looking healthy. */
function checkCatalog({ kind, catalog }: Source): readonly Alert[] {
  if (kind !== 'deployment' || catalog.jobs.length + catalog.queues.length > 0) return [];
  const reason =
    'The deployment names none. Pass --stack, or set LANEKEEPER_TARGETS and LANEKEEPER_CATALOG.';
  return [reportUnreadable('any job or queue', reason)];
}

async function readJobParts(
  source: Source,
  areEventsLate: Promise<boolean>,
): Promise<Omit<Overview, keyof Findings> & { readonly findings: readonly Findings[] }> {
  const {
    backend: { store },
    catalog,
  } = source;
  // A project without jobs has no table for them.
  if (catalog.jobs.length === 0) return { findings: [], groups: found([]), jobs: [], limits: [] };
  const [names, blocked, unchecked] = await Promise.all([
    Promise.all(catalog.jobs.map(({ name }) => readIndexes(store, name))),
    readDue(store, 'blocked'),
    readDue(store, 'check'),
  ]);
  const behind = joinSections(names.map((each) => each.behind));
  const [fronts, failed, limits] = await Promise.all([
    findGroups(source, { blocked, behind }, 5),
    checkFailedJobs(source, names),
    readLimits(source, behind),
  ]);
  const now = source.backend.clock.now();
  const overdue = checkOverdue(
    joinSections([unchecked, ...names.map(({ waking }) => waking)]),
    joinSections(names.map(({ active }) => active)),
    now,
  );
  return {
    findings: [checkGroups(source, fronts, blocked, await areEventsLate), failed, overdue],
    groups: mapSection(fronts, (value) => value.map((front) => describeGroupLine(front, now))),
    jobs: names.map(countTotals),
    limits,
  };
}

async function readIndexes(store: Store, name: string): Promise<NameIndexes> {
  const [active, waking, behind, failed] = await Promise.all([
    readDue(store, `run#${name}`),
    readDue(store, `wake#${name}`),
    readDue(store, `behind#${name}`),
    readFailed(store, name),
  ]);
  return { name, active, waking, behind, failed };
}

function readLimits(source: Source, behind: Section<readonly DueEntry[]>) {
  const depth = { keys: 2, holders: 0, waiting: 15 };
  return Promise.all(
    listLimits(source.catalog).map((limit) =>
      readLimit(source, limit, limit.hasKey ? { behind } : { key: '' }, depth),
    ),
  );
}

function countTotals({ name, active, behind, failed }: NameIndexes): JobTotals {
  // A job of `behind` that is in no line waits for its children.
  const inLine = mapSection(behind, (entries) => entries.filter(({ line }) => line !== undefined));
  return {
    name,
    active: countItems(active),
    inLine: countItems(inLine),
    failed: countItems(failed),
    inLineSince: listItems(inLine)[0]?.dueAt,
  };
}
