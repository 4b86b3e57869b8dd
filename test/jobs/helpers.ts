import type { SQSBatchResponse } from 'aws-lambda';
import type { Bucket } from '../../lib/core/ports/bucket.ts';
import { addDuration, elapsed, type Instant } from '../../lib/core/time.ts';
import type { Duration, Job } from '../../lib/index.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  type TestBackend,
} from '../support/backend.ts';
import { type countJob, runRelay, runTimer } from '../support/count-job.ts';

export type CountJob = ReturnType<typeof countJob>;

export function advanceClock({ clock }: TestBackend, duration: Duration): void {
  const end = addDuration(clock.now(), duration);
  while (clock.step(end));
}

/** Advances the clock to the end of a job's wait, and lets the timer queue the job. Returns how long that took. */
export async function endWait(backend: TestBackend, name: string, key: string): Promise<Duration> {
  const { wakeAt } = backend.job(name, key);
  if (wakeAt === undefined) throw new Error(`job ${key} waits for no time`);
  const delay = elapsed(backend.clock.now(), wakeAt as Instant);
  advanceClock(backend, delay);
  // The timer looks only at the kinds that are deployed.
  backend.deployed[name] ??= {};
  await runTimer(backend);
  return delay;
}

/** Returns the ids of the messages that SQS would redeliver. */
export function getFailedIds({ batchItemFailures }: SQSBatchResponse): string[] {
  return batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
}

/** Runs the relay, and delivers the newest message of a job to a worker that has `timeout` to process it. */
export async function deliverLastJobMessage(backend: TestBackend, job: Job, timeout?: Duration) {
  await runRelay(backend);
  const jobMessage = backend.sent.findLast(({ target }) => target === `job-${job.name}`);
  const record = createRecord('A1', { body: jobMessage?.entry.body ?? '' });
  return createHandlerOn(job, backend)(createSqsEvent(record), createContext(backend, timeout));
}

export const listKeys = (bucket: Bucket, prefix = 'results/') =>
  Array.fromAsync(bucket.list(prefix));
