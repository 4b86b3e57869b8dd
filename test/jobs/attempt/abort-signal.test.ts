import { describe, expect, it } from 'vitest';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { type Attempt, createJobs, minutes, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import {
  createContext,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../../support/backend.ts';
import {
  advanceUntilSettled,
  completeWithInput,
  countJob,
  createUnreliableStore,
  findJobMessage,
  submitJobMessages,
} from '../../support/count-job.ts';
import { advanceClock, type CountJob } from '../helpers.ts';

/** Runs `interfere` during an attempt, and returns the abort reason before and after the next progress note. */
async function recordAbortReasons(
  interfere: (backend: TestBackend, job: CountJob) => unknown,
  timeout = minutes(15),
) {
  const backend = createTestBackend();
  const reasons: unknown[] = [];
  const abortEvents: unknown[] = [];
  const recordReason = ({ signal }: Attempt<unknown>) => reasons.push(signal.reason?.code);
  const job: CountJob = countJob(
    async (attempt) => {
      attempt.signal.addEventListener('abort', () => abortEvents.push(attempt.signal.reason.code));
      await interfere(backend, job);
      recordReason(attempt);
      await attempt.progress({ half: true }).catch(() => {});
      recordReason(attempt);
      return completeWithInput(attempt);
    },
    { timeout },
  );
  await submitJobMessages(backend, job, 'A1');
  await advanceUntilSettled(
    backend,
    createHandlerOn(job, backend)(
      createSqsEvent(findJobMessage(backend, 'A1')),
      createContext(backend),
    ),
  );
  return { reasons, abortEvents };
}

/** Changes the row as if another worker had ended the job. */
const endElsewhere = (status: string) => (backend: TestBackend) => {
  const { id } = backend.job('count', 'A1') as { id: never };
  const set = { status, attemptId: 'B', generation: 2 };
  return backend.store.commit([
    { kind: 'update', table: 'jobs', key: jobRowKey(id), when: [], set },
  ]);
};

describe('the reason of an attempt’s abort signal', () => {
  it.each<[string, string, Parameters<typeof recordAbortReasons>]>([
    [
      'cancelled',
      'a cancel was requested',
      [(backend, job) => createJobs(backend).cancel(job, 'A1')],
    ],
    [
      'cancelled',
      'the job was cancelled with force',
      [(backend, job) => createJobs(backend).cancel(job, 'A1', { force: true })],
    ],
    [
      'superseded',
      'an operator retried the job with force',
      [(backend, job) => createJobs(backend).retry(job, 'A1', { force: true })],
    ],
    ['superseded', 'another worker completed the job', [endElsewhere('succeeded')]],
    ['superseded', 'another worker failed the job', [endElsewhere('failed')]],
  ])('is %s at the next progress note if %s', async (code, _, args) => {
    const { reasons, abortEvents } = await recordAbortReasons(...args);

    expect(reasons).toEqual([undefined, code]);
    expect(abortEvents).toEqual([code]);
  });

  it.each<[string, Parameters<typeof recordAbortReasons>]>([
    ['the invocation is about to end', [(backend) => advanceClock(backend, seconds(55))]],
    ['timeout has passed', [(backend) => advanceClock(backend, seconds(20)), seconds(20)]],
  ])('is deadline as soon as %s', async (_, args) => {
    const { reasons, abortEvents } = await recordAbortReasons(...args);

    expect(reasons).toEqual(['deadline', 'deadline']);
    expect(abortEvents).toEqual(['deadline']);
  });

  it('stays the same if a second reason follows', async () => {
    const { reasons, abortEvents } = await recordAbortReasons((backend, job) => {
      advanceClock(backend, seconds(55));
      return createJobs(backend).cancel(job, 'A1');
    });

    expect(reasons).toEqual(['deadline', 'deadline']);
    expect(abortEvents).toEqual(['deadline']);
  });
});

describe('a running job that saves no progress', () => {
  it.each([
    ['cancel', {}, 'cancelled'],
    ['cancel', { force: true }, 'cancelled'],
    ['retry', { force: true }, 'superseded'],
  ] as const)('hears of %s %j within 30 seconds', async (action, options, code) => {
    const reasons: unknown[] = [];
    const job = countJob(async (attempt) => {
      if (attempt.generation > 1) return completeWithInput(attempt);
      await new Promise((resolve) => attempt.signal.addEventListener('abort', resolve));
      reasons.push(attempt.signal.reason.code);
      throw attempt.signal.reason;
    });
    await using local = await startLocal({ jobs: [job], timeout: minutes(5) });
    await local.jobs.submit(job, { key: 'a', input: { n: 1 } });
    await local.clock.advance(seconds(26));

    await local.jobs[action](job, 'a', { reason: 'a test', ...options });
    await local.clock.advance(seconds(30));

    expect(reasons).toEqual([code]);
    expect(await local.jobs.get(job, 'a')).toMatchObject({
      status: action === 'cancel' ? 'cancelled' : 'succeeded',
    });
  });

  it('hears of a cancel at the next read if one read fails', async () => {
    const { reasons } = await recordAbortReasons(async (backend, job) => {
      await createJobs(backend).cancel(job, 'A1');
      const { read } = backend.store;
      backend.store.read = async () => {
        backend.store.read = read;
        throw new Error('throttled');
      };
      await backend.clock.sleep(seconds(51));
    });

    expect(reasons).toEqual(['cancelled', 'cancelled']);
  });
});

describe('a cancel request', () => {
  it('is reported as requested even if its response is lost', async () => {
    let result: unknown;
    await recordAbortReasons(async (backend, job) => {
      let sends = 0;
      const store = createUnreliableStore(backend.store, () =>
        ++sends === 1 ? 'response-lost' : 'arrives',
      );
      result = await createJobs({ ...backend, store }).cancel(job, 'A1');
    });

    expect(result).toMatchObject({ status: 'running', cancelRequestedAt: expect.any(Number) });
  });
});
