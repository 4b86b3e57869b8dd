import type { Backend, JobView } from '../../../lib/index.ts';
import { createCommand } from '../../../lib/jobs/follow-up/messages.ts';
import { readJobRow } from '../../../lib/jobs/job-row.ts';
import { createRecord } from '../../support/backend.ts';

/** Reads a job's row, and builds the SQS record of its newest command. */
export async function readCommandRecord(backend: Backend, { id }: Pick<JobView<unknown>, 'id'>) {
  const job = await readJobRow(backend.store, id);
  if (job === undefined) throw new Error(`job ${id} does not exist`);
  const { body, groupId } = createCommand(job);
  return createRecord('A1', { body, group: groupId });
}
