import { toMessageGroupId } from '../../core/ids.ts';
import { groupIndex } from '../../core/resources.ts';
import { hasEnded, type JobRow, parseJobId } from '../../jobs/job-row.ts';
import { formatLine } from '../../jobs/lines/settings.ts';
import { listGroupNames } from '../catalog.ts';
import { formatCount } from '../format.ts';
import { type DueEntry, queryRows, readDue } from '../jobs/indexes.ts';
import { readRows } from '../jobs/rows.ts';
import { summarizeJob } from '../jobs/state.ts';
import type { GroupsView, GroupView, JobSummary, LineName, ParkedHint } from '../jobs/views.ts';
import { listParkedGroups, listParkedGroupsNamed } from '../queues/parked-groups.ts';
import type { ParkedGroupView } from '../queues/views.ts';
import {
  found,
  joinSections,
  listItems,
  mapSection,
  readSection,
  type Section,
} from '../section.ts';
import type { JobSource } from '../source.ts';
import { link, say, time } from '../text.ts';
import { readCauses } from './causes.ts';
import { describeGroupLine, type GroupFront, listLines, readGroupFronts } from './group-lines.ts';
import { readLineFront } from './line-front.ts';

/** No index lists the groups. A page finds the ones to show through these signs that work is held up. */
export interface Holdups {
  /** The failed jobs that hold their groups. */
  readonly held: Section<readonly DueEntry[]>;
  /** The jobs that wait for other jobs. */
  readonly blocked: Section<readonly DueEntry[]>;
  readonly parked: readonly ParkedGroupView[];
}

/** Reads the groups that failed jobs hold, and those whose jobs have waited longest. */
export async function readGroups(source: JobSource): Promise<GroupsView> {
  const { backend, catalog } = source;
  const names = catalog.jobs.flatMap(({ name, group }) => (group === undefined ? [] : name));
  if (names.length === 0) return found([]);
  const [held, blocked, parked] = await Promise.all([
    readDue(backend.store, 'held'),
    Promise.all(names.map((name) => readDue(backend.store, `blocked#${name}`))),
    // Here a parked group only marks a line as stuck. If they can't be read, the overview and the group's page say so.
    Promise.all(
      catalog.queues.map((queue) => readSection(() => listParkedGroups(source, queue, 2))),
    ),
  ]);
  const holdups = { held, blocked: joinSections(blocked), parked: parked.flatMap(listItems) };
  const fronts = await findGroups(source, holdups, 10);
  return mapSection(fronts, (value) => describeGroupLines(source, value, holdups));
}

/** Reads up to `most` groups: first the held ones, then those that a queue has parked, then those with the longest wait. */
export function findGroups(
  { backend, catalog }: JobSource,
  { held, blocked, parked }: Holdups,
  most: number,
): Promise<Section<readonly GroupFront[]>> {
  return readSection(async () => {
    const entries = joinSections([held, blocked]);
    if (entries.kind === 'failed') return entries;
    const lines = listLines(listItems(blocked));
    const parkedLines = parked
      .flatMap(({ group }) =>
        listGroupNames(catalog).map((name) => formatLine('group', name, group)),
      )
      .filter((line) => lines.includes(line));
    const toRead = { held: listItems(held), lines: [...new Set([...parkedLines, ...lines])] };
    const { fronts, isCutOff } = await readGroupFronts(backend.store, toRead, most);
    return found(fronts, isCutOff || entries.kind === 'cut-off');
  });
}

export function describeGroupLines(
  { backend }: JobSource,
  fronts: readonly GroupFront[],
  { parked }: Holdups,
) {
  return fronts.map((front) =>
    describeGroupLine(front, backend.clock.now(), isParked(front, parked)),
  );
}

export const isParked = ({ key }: LineName, parked: readonly ParkedGroupView[]): boolean =>
  parked.some(({ group }) => group === toMessageGroupId(key));

/** Reads the line of one group, and why it doesn't move. It throws if the line itself can't be read. */
export async function readGroup(source: JobSource, { name, key }: LineName): Promise<GroupView> {
  const { store, clock } = source.backend;
  const pk = formatLine('group', name, key);
  const front = await readLineFront(store, pk, { holders: 1, waiting: 25 });
  const [holder] = front.holders.jobs;
  const [causes, lastEnded, parked] = await Promise.all([
    readCauses(source, front),
    // The page only draws this job beside the line, so it can do without it after an error.
    readLastEnded(source, pk, holder).catch(() => undefined),
    readSection(async () => {
      const groups = await listParkedGroupsNamed(source, key);
      return found(groups.map((group) => createHint(group, holder)));
    }),
  ]);
  const line = describeGroupLine(
    { ...front, name, key },
    clock.now(),
    listItems(parked).length > 0,
  );
  return { line, lastEnded, causes, parked };
}

async function readLastEnded(
  { backend: { store, clock } }: JobSource,
  line: string,
  holder: JobRow | undefined,
): Promise<JobSummary | undefined> {
  const query = { index: groupIndex.index, pk: line, endAt: holder?.incarnation, descending: true };
  const ids = (await queryRows(store, { ...query, limit: 2 })).map(parseJobId);
  const {
    jobs: [job],
  } = await readRows(store, ids.filter((id) => id !== holder?.id).slice(0, 1));
  return job && hasEnded(job) ? summarizeJob(job, clock.now()) : undefined;
}

function createHint(parked: ParkedGroupView, holder: JobRow | undefined): ParkedHint {
  const { queue, messages, parkedAt } = parked;
  const need = holder?.waitsFor ? 'the notification' : 'work for this group';
  const advice =
    messages === 1
      ? `If it carries ${need}, fix the cause and release it`
      : `If one of them carries ${need}, fix the cause and release them`;
  return {
    ...parked,
    title: say`The queue ${link(queue, { kind: 'queue', name: queue })} has parked a group of the same name`,
    detail: say`It holds ${formatCount(messages, 'message')}, since ${time(parkedAt)}. ${advice}. If you do nothing, it stays parked.`,
  };
}
