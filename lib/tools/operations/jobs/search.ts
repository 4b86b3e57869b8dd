import { groupIndex } from '../../../core/resources/resources.ts';
import { formatLine } from '../../../jobs/lines/settings.ts';
import { createJobId } from '../../../jobs/row/job-row.ts';
import { readJobOrThrow } from '../../../jobs/row/malformed-rows.ts';
import { listGroupNames, listLimits } from '../catalog.ts';
import { found, readSection } from '../section.ts';
import type { JobSource } from '../source.ts';
import { say } from '../text.ts';
import { queryRows } from './indexes.ts';
import { isJobId } from './rows.ts';
import { describeState } from './state.ts';
import type { Match, SearchView } from './views.ts';

/** Finds the jobs, groups and limits with exactly this key, or the job with this id. It reads one row for each name. */
export function search(source: JobSource, text: string): Promise<SearchView> {
  return readSection(async () => {
    const finders = [findJobs, findLines];
    const matches = await Promise.all(text === '' ? [] : finders.map((find) => find(source, text)));
    return found(matches.flat());
  });
}

async function findJobs({ backend, catalog }: JobSource, text: string): Promise<readonly Match[]> {
  const byKey = catalog.jobs.map(({ name }) => createJobId(name, text));
  const ids = isJobId(text) ? [text, ...byKey] : byKey;
  const jobs = await Promise.all(ids.map((id) => readJobOrThrow(backend.store, id)));
  return jobs
    .filter((job) => job !== undefined)
    .map((job) => ({
      title: say`${job.name} ${job.key}`,
      detail: say`It ${describeState(job, backend.clock.now()).predicate}.`,
      to: { kind: 'job', id: job.id },
    }));
}

/** The line of a limit has rows only while its jobs run or wait. */
async function findLines({ backend, catalog }: JobSource, key: string): Promise<readonly Match[]> {
  async function find(kind: 'group' | 'limit', name: string): Promise<readonly Match[]> {
    const index = kind === 'group' && { index: groupIndex.index };
    const query = { ...index, pk: formatLine(kind, name, key), limit: 1 };
    const detail = say`${kind === 'group' ? 'A group of' : 'A key of the limit'} ${name}`;
    const rows = await queryRows(backend.store, query);
    return rows.map(() => ({ title: say`${key}`, detail, to: { kind, name, key } }));
  }
  const matches = await Promise.all([
    ...listGroupNames(catalog).map((name) => find('group', name)),
    ...listLimits(catalog).flatMap(({ name, hasKey }) => (hasKey ? find('limit', name) : [])),
  ]);
  return matches.flat();
}
