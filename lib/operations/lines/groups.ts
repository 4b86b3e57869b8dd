import { groupIndex } from '../../core/resources.ts';
import { hasEnded, type JobRow, parseJobId } from '../../jobs/job-row.ts';
import { formatLine } from '../../jobs/lines/settings.ts';
import { type DueEntry, queryRows, readDue } from '../jobs/indexes.ts';
import { readRows } from '../jobs/rows.ts';
import { summarizeJob } from '../jobs/state.ts';
import type { GroupsView, GroupView, JobSummary, LineName } from '../jobs/views.ts';
import {
  found,
  joinSections,
  listItems,
  mapSection,
  readSection,
  type Section,
} from '../section.ts';
import type { JobSource } from '../source.ts';
import { readCauses } from './causes.ts';
import { describeGroupLine, type GroupFront, listLines, readGroupFronts } from './group-lines.ts';
import { readLineFront } from './line-front.ts';

/** No index lists the groups. A page finds the ones to show through these signs that jobs wait. */
interface Signs {
  /** The failed jobs that block their groups. */
  readonly blocked: Section<readonly DueEntry[]>;
  /** The jobs that wait for other jobs. */
  readonly behind: Section<readonly DueEntry[]>;
}

/** Reads the groups that failed jobs block, and those whose jobs have waited longest. */
export async function readGroups(source: JobSource): Promise<GroupsView> {
  const { backend, catalog } = source;
  const names = catalog.jobs.flatMap(({ name, group }) => (group === undefined ? [] : name));
  if (names.length === 0) return found([]);
  const [blocked, behind] = await Promise.all([
    readDue(backend.store, 'blocked'),
    Promise.all(names.map((name) => readDue(backend.store, `behind#${name}`))),
  ]);
  const fronts = await findGroups(source, { blocked, behind: joinSections(behind) }, 10);
  const now = backend.clock.now();
  return mapSection(fronts, (value) => value.map((front) => describeGroupLine(front, now)));
}

/** Reads up to `most` groups: first the blocked ones, then those with the longest wait. */
export function findGroups(
  { backend }: JobSource,
  { blocked, behind }: Signs,
  most: number,
): Promise<Section<readonly GroupFront[]>> {
  return readSection(async () => {
    const entries = joinSections([blocked, behind]);
    if (entries.kind === 'failed') return entries;
    const toRead = { blocked: listItems(blocked), lines: listLines(listItems(behind)) };
    const { fronts, isCutOff } = await readGroupFronts(backend.store, toRead, most);
    return found(fronts, isCutOff || entries.kind === 'cut-off');
  });
}

/** Reads the line of one group, and why it doesn't move. It throws if the line itself can't be read. */
export async function readGroup(source: JobSource, { name, key }: LineName): Promise<GroupView> {
  const { store, clock } = source.backend;
  const pk = formatLine('group', name, key);
  const front = await readLineFront(store, pk, { holders: 1, waiting: 25 });
  const [holder] = front.holders.jobs;
  const [causes, lastEnded] = await Promise.all([
    readCauses(source, front),
    // The page only draws this job beside the line, so it can do without it after an error.
    readLastEnded(source, pk, holder).catch(() => undefined),
  ]);
  return { line: describeGroupLine({ ...front, name, key }, clock.now()), lastEnded, causes };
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
