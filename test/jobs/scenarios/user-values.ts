import { z } from 'zod';
import type { JobAnswer, MessageAnswer } from '../../../lib/batch/answers.ts';
import type { HandlerPromise } from '../../../lib/batch/returned-values.ts';
import { type Attempt, defineJob, type Job } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createQueueHandler, defineQueues } from '../../support/queues.ts';
import { type OwnWrite, own } from '../../support/tables.ts';

export type Run = (
  job: Attempt<unknown, typeof own | Job<'job'>, typeof notifications>,
) => Promise<JobAnswer<unknown>>;

const notifications = { 'invoice.paid ✓': z.unknown() };
export const name = 'invoice.paid ✓';
export const text = { contentType: 'text/plain' };
export const define = (run: Run = async () => {}, settings: { group?: () => string } = {}) =>
  defineJob({
    name: 'job',
    input: z.unknown(),
    notifications,
    uses: [own],
    run,
    ...settings,
  });

/** Returns the job once it has ended, with the telemetry and the events of its run. */
export async function runJob(run: Run) {
  const job = define(run);
  await using local = await startLocal({ jobs: [job] });
  await local.jobs.submit(job, { key: 'a', input: null });
  await local.runUntilIdle();
  const view = await local.jobs.get(job, 'a');
  return { view, skipped: local.telemetry('progress-skipped'), events: local.events(job) };
}

export async function findFailure(run: Run) {
  const { view } = await runJob(run);
  return view?.status === 'failed' ? view.failure : undefined;
}

export const put = (fields: object): OwnWrite => ({
  put: own,
  item: { pk: 'a', sk: 'a', ...fields },
});

export async function startQueue(handle: () => HandlerPromise<MessageAnswer>) {
  return startLocal({
    ...defineQueues(
      {
        'a.fifo': (backend) => createQueueHandler({ parse: String, uses: [own], handle }, backend),
      },
      [own],
    ),
  });
}
