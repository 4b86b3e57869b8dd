import { EventEmitter, once } from 'node:events';
import type { JobId } from '../../../lib/core/ids.ts';
import { historyKey, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { addDuration, subtractDuration } from '../../../lib/core/time.ts';
import { type Backend, createJobs, type JobView, minutes, permanent } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { context } from '../../aws/support/fixtures.ts';
import { readJobMessageRecord, reconcileStoredJob } from '../../aws/support/job-message-record.ts';
import { createTestResources } from '../../aws/support/resources.ts';
import { createSqsEvent } from '../../support/backend.ts';
import { deploymentEnv, runCli } from '../../support/cli.ts';
import { type CountRun, countJob } from '../../support/count-job.ts';
import { order } from './order-config.ts';

/** Creates resources in the emulator, and a function that runs commands against them. */
export async function createCliDeployment(jobs: object = { count: 'retentionDays=30' }) {
  const { backend, settings } = await createTestResources();
  const env = { ...deploymentEnv(settings), LANEKEEPER_JOBS: JSON.stringify(jobs) };
  const lanekeeper = (...args: readonly string[]) => runCli(args, { env });
  return { backend, settings, lanekeeper };
}

const writeNumber: CountRun = async (job) => {
  const result = await job.writeFile('n.txt', String(job.input.n), { contentType: 'text/plain' });
  return job.complete({ file: result, output: { n: job.input.n } });
};

export const testJob = countJob(writeNumber);

export async function createQueuedJob(backend: Backend, key: string, n = 1): Promise<JobId> {
  return (await submit(backend, key, n)).id;
}

export async function createSucceededJob(backend: Backend, key: string): Promise<JobId> {
  return runAttempt(backend, await submit(backend, key), writeNumber);
}

export async function createFailedJob(backend: Backend, key: string): Promise<JobId> {
  return runAttempt(backend, await submit(backend, key), async () => {
    throw permanent('bad', 'bad input');
  });
}

/** Submits an order, which is charged and then waits for its approval. */
export async function createWaitingJob(backend: Backend, key: string): Promise<JobId> {
  const result = await createJobs(backend).submit(order, { key, input: { id: key, total: 1 } });
  const event = createSqsEvent(await readJobMessageRecord(backend, result));
  await createHandlerOn(order, backend)(event, context);
  return result.id;
}

/** Makes a job's row look as if its first attempt were running. */
export async function createRunningJob(backend: Backend, key: string): Promise<JobId> {
  const { id } = await submit(backend, key);
  const attempt = { attemptId: backend.random.ulid(), leaseUntil: backend.clock.now() + 60_000 };
  const set = { ...attempt, status: 'running', generation: 1, version: 2, noteNumber: 0 };
  await backend.store.commit([
    { kind: 'update', table: 'jobs', key: jobRowKey(id), when: [], set },
  ]);
  return id;
}

/** The first worker freezes. A second one finds its crash, a third completes the job, and then the first tries to. */
export async function createJobWithStaleWorker(backend: Backend, key: string): Promise<JobId> {
  const job = await submit(backend, key);
  const steps = new EventEmitter();
  const staleAttempt = runAttempt(withLateClock(backend), job, async (attempt) => {
    const result = await attempt.writeFile('n.txt', 'stale', { contentType: 'text/plain' });
    steps.emit('frozen');
    await once(steps, 'thaw');
    return attempt.complete({ file: result, output: attempt.input });
  });
  await once(steps, 'frozen');
  await runAttempt(backend, job, writeNumber);
  await reconcileStoredJob(backend, job.id);
  await runAttempt(backend, job, writeNumber);
  steps.emit('thaw');
  await staleAttempt;

  // The late clock also dated the refused write, which would put it first in the timeline.
  const pk = historyKey(job.id);
  for await (const { sk } of backend.store.query('messages', { pk })) {
    const key = { pk, sk: String(sk) };
    await backend.store.commit([
      { kind: 'update', table: 'messages', key, when: [], add: { time: clockLag } },
    ]);
  }
  return job.id;
}

async function submit(backend: Backend, key: string, n = 1) {
  const request = { key, input: { n } };
  const result = await createJobs(backend).submit(testJob, request);
  return result;
}

async function runAttempt(backend: Backend, job: JobView<unknown>, run: CountRun): Promise<JobId> {
  const event = createSqsEvent(await readJobMessageRecord(backend, job));
  await createHandlerOn(countJob(run), backend)(event, context);
  return job.id;
}

const clockLag = minutes(20);

/** To all other workers, the lease of a worker with this clock has already expired. */
function withLateClock(backend: Backend): Backend {
  const { store, bucket, sender, visibility, random, observe, clock } = backend;
  return {
    store,
    bucket,
    sender,
    visibility,
    random,
    observe,
    clock: {
      now: () => subtractDuration(clock.now(), clockLag),
      sleep: (duration, signal) => clock.sleep(duration, signal),
      alarm: (time, callback) => clock.alarm(addDuration(time, clockLag), callback),
    },
  };
}

export function readJobRow(backend: Backend, id: JobId) {
  return backend.store.read('jobs', jobRowKey(id));
}
