import { selectJobNames } from '../catalog.ts';
import { countItems, joinSections } from '../section.ts';
import type { JobSource } from '../source.ts';
import { readDue, readFailed } from './indexes.ts';
import type { JobCounts, JobsQuery } from './views.ts';

/** Counts the jobs of each tab, up to about 100 for each name. A job that has just changed is missing for a moment. */
export async function countJobs(
  { backend: { store }, catalog }: JobSource,
  { name }: Pick<JobsQuery, 'name'> = {},
): Promise<JobCounts> {
  const names = selectJobNames(catalog, name);
  const [active, waiting, failed] = await Promise.all([
    Promise.all(names.map((each) => readDue(store, `run#${each}`))),
    Promise.all(
      names.flatMap((each) => [readDue(store, `wake#${each}`), readDue(store, `behind#${each}`)]),
    ),
    Promise.all(names.map((each) => readFailed(store, each))),
  ]);
  return {
    active: countItems(joinSections(active)),
    waiting: countItems(joinSections(waiting)),
    failed: countItems(joinSections(failed)),
  };
}
