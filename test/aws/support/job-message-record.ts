import { Coalescer } from '../../../lib/core/coalescer.ts';
import type { JobId } from '../../../lib/core/ids.ts';
import type { SendResult } from '../../../lib/core/ports/sender.ts';
import type { Backend, JobView } from '../../../lib/index.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { createJobMessage } from '../../../lib/jobs/engine/messages.ts';
import { reconcileJob } from '../../../lib/jobs/outbox/reconcile-job.ts';
import { readJobRow } from '../../../lib/jobs/row/job-row.ts';
import { createRecord } from '../../support/backend.ts';

/** Reads a job's row, and builds the SQS record of its newest job message. */
export async function readJobMessageRecord(backend: Backend, { id }: Pick<JobView<unknown>, 'id'>) {
  const job = await readJobRow(backend.store, id);
  if (job === undefined) throw new Error(`job ${id} does not exist`);
  const { body, groupId } = createJobMessage(job);
  return createRecord('A1', { body, group: groupId });
}

/** Does the relay's work for a job. Each of its messages meets `result`, and none is really sent. */
export async function reconcileStoredJob(
  backend: Backend,
  id: JobId,
  result: SendResult = { kind: 'sent' },
): Promise<JobId> {
  const engine = { ...createEngine(backend), observe() {}, send: async () => result };
  const coalescer = new Coalescer<boolean>();
  const job = await readJobRow(backend.store, id);
  if (job === undefined) throw new Error(`job ${id} does not exist`);
  await reconcileJob({ ...engine, caller: 'relay', coalescer, hasTimeLeft: () => true }, job);
  return id;
}
