import { fatal } from '../../../core/failures/failure.ts';
import type { JobId } from '../../../core/ids.ts';
import type { Store } from '../../../core/ports/store.ts';
import { parseJobName } from '../../../core/stored/job-keys.ts';
import { readJobOrThrow } from '../../../jobs/engine/malformed-rows.ts';
import type { JobRow } from '../../../jobs/row/job-row.ts';
import { formatError } from '../format.ts';
import type { UnreadableJob } from './views.ts';

/** Both lists keep the order of the requested ids. A job that no longer exists is in neither list. */
interface Rows {
  readonly jobs: readonly JobRow[];
  readonly unreadable: readonly UnreadableJob[];
}

/** Reads the rows of jobs. One that is malformed or can't be read doesn't hide the others. */
export async function readRows(store: Store, ids: readonly JobId[]): Promise<Rows> {
  const results = await Promise.all(
    ids.map((id) =>
      readJobOrThrow(store, id).then(
        (job) => ({ id, job, reason: undefined }),
        (error) => ({ id, job: undefined, reason: formatError(error) }),
      ),
    ),
  );
  return {
    jobs: results.flatMap(({ job }) => job ?? []),
    unreadable: results.flatMap(({ id, reason }) => (reason === undefined ? [] : { id, reason })),
  };
}

/** @throws Failure `job-missing`, `row-malformed` or `newer-schema` */
export async function requireJob(store: Store, id: JobId): Promise<JobRow> {
  const job = await readJobOrThrow(store, id);
  if (job !== undefined) return job;
  throw fatal(
    'job-missing',
    `there is no job ${id}. Find jobs with "lanekeeper jobs list ${parseJobName(id)}"`,
  );
}

export const isJobId = (text: string): text is JobId =>
  /^[A-Za-z0-9-]{1,64}-[0-9a-f]{32}$/.test(text);
