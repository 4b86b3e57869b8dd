import { groupIndex } from '../../core/resources.ts';
import { createJobId } from '../../jobs/job-row.ts';
import { formatLine } from '../../jobs/lines/settings.ts';
import { listGroupNames, listLimits } from '../catalog.ts';
import { found, readSection } from '../section.ts';
import type { JobSource } from '../source.ts';
import { say } from '../text.ts';
import { queryRows } from './indexes.ts';
import { isJobId, readRows } from './rows.ts';
import { describeState } from './state.ts';
import type { Match, SearchView } from './views.ts';

/** Finds the jobs, groups and limits with exactly this key, or the job with this id. It reads one row for each name. */
export function search(source: JobSource, text: string): Promise<SearchView> {
  return readSection(async () => {
    const finders = [findJobs, findGroups, findLimits];
    const matches = await Promise.all(text === '' ? [] : finders.map((find) => find(source, text)));
    return found(matches.flat());
  });
}

async function findJobs({ backend, catalog }: JobSource, text: string): Promise<readonly Match[]> {
  const byKey = catalog.jobs.map(({ name }) => createJobId(name, text));
  const { jobs, unreadable } = await readRows(
    backend.store,
    isJobId(text) ? [text, ...byKey] : byKey,
  );
  const now = backend.clock.now();
  return [
    ...jobs.map(
      (job): Match => ({
        title: say`${job.name} ${job.key}`,
        detail: say`It ${describeState(job, now).predicate}.`,
        to: { kind: 'job', id: job.id },
      }),
    ),
    ...unreadable.map(
      ({ id, reason }): Match => ({
        title: say`Could not read ${id}`,
        detail: say`${reason}`,
        to: { kind: 'job', id },
      }),
    ),
  ];
}

async function findGroups({ backend, catalog }: JobSource, key: string): Promise<readonly Match[]> {
  const find = async (name: string) => {
    const query = { index: groupIndex.index, pk: formatLine('group', name, key), limit: 1 };
    const match: Match = {
      title: say`${key}`,
      detail: say`A group of ${name}`,
      to: { kind: 'group', name, key },
    };
    return (await queryRows(backend.store, query)).map(() => match);
  };
  return (await Promise.all(listGroupNames(catalog).map(find))).flat();
}

/** The line of a limit has rows only while its jobs run or wait. */
async function findLimits({ backend, catalog }: JobSource, key: string): Promise<readonly Match[]> {
  const find = async ({ name }: { readonly name: string }) => {
    const match: Match = {
      title: say`${key}`,
      detail: say`A key of the limit ${name}`,
      to: { kind: 'limit', name, key },
    };
    return (await queryRows(backend.store, { pk: formatLine('limit', name, key), limit: 1 })).map(
      () => match,
    );
  };
  return (
    await Promise.all(
      listLimits(catalog)
        .filter(({ hasKey }) => hasKey)
        .map(find),
    )
  ).flat();
}
