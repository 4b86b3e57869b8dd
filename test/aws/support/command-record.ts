import type { JobId } from '../../../lib/core/ids.ts';
import type { SendResult } from '../../../lib/core/ports/sender.ts';
import type { Backend, JobView } from '../../../lib/index.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { createCommand } from '../../../lib/jobs/engine/messages.ts';
import { SharedFills } from '../../../lib/jobs/lines/shared-fills.ts';
import { followUp } from '../../../lib/jobs/outbox/follow-up.ts';
import { readJobRow } from '../../../lib/jobs/row/job-row.ts';
import { createRecord } from '../../support/backend.ts';

/** Reads a job's row, and builds the SQS record of its newest command. */
export async function readCommandRecord(backend: Backend, { id }: Pick<JobView<unknown>, 'id'>) {
  const job = await readJobRow(backend.store, id);
  if (job === undefined) throw new Error(`job ${id} does not exist`);
  const { body, groupId } = createCommand(job);
  return createRecord('A1', { body, group: groupId });
}

/** Does the relay's work for a job. Each of its messages meets `result`, and none is really sent. */
export async function followUpJob(
  backend: Backend,
  id: JobId,
  result: SendResult = { kind: 'sent' },
): Promise<JobId> {
  const engine = { ...createEngine(backend), observe() {}, send: async () => result };
  const fills = new SharedFills(engine);
  const job = await readJobRow(backend.store, id);
  if (job === undefined) throw new Error(`job ${id} does not exist`);
  await followUp({ ...engine, caller: 'relay', fills, hasTimeLeft: () => true }, job);
  return id;
}
