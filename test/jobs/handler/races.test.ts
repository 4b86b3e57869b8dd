import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { Store, StoreWrite } from '../../../lib/core/ports/store.ts';
import { jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, defineJob, minutes, seconds } from '../../../lib/index.ts';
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
  findJobMessage,
  runRelay,
  submitJobMessages,
} from '../../support/count-job.ts';
import { own } from '../../support/tables.ts';
import {
  advanceClock,
  type CountJob,
  deliverLastJobMessage,
  endWait,
  getFailedIds,
} from '../helpers.ts';

const text = { contentType: 'text/plain' };

const orderKey = { pk: 'order', sk: 'row' };
const order = { put: own, item: { ...orderKey, state: 'exported' }, when: 'absent' } as const;

/** Submits and runs job `A1`, and returns the ids of the messages that SQS would redeliver. */
async function runJob(backend: TestBackend, job: CountJob, store: Store = backend.store) {
  const [record] = await submitJobMessages(backend, job, 'A1');
  const handler = createHandlerOn(job, { ...backend, store });
  const response = await advanceUntilSettled(
    backend,
    handler(createSqsEvent(record ?? findJobMessage(backend, 'A1')), createContext(backend)),
  );
  return getFailedIds(response);
}

describe('a completion with the user’s own writes', () => {
  it('is sent again after a cancel request, and commits them once', async () => {
    const backend = createTestBackend();
    const job: CountJob = countJob(async ({ complete }) => {
      await createJobs(backend).cancel(job, 'A1');
      return complete({ writes: [order] });
    });

    const failedIds = await runJob(backend, job);

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'succeeded' });
    expect(backend.store.peek('own', { pk: 'order', sk: 'row' })).toMatchObject({
      state: 'exported',
    });
  });

  it('cancels the job if they are refused after a cancel request', async () => {
    const backend = createTestBackend();
    await backend.store.commit([
      { kind: 'put', table: 'own', key: orderKey, fields: {}, when: [] },
    ]);
    const job: CountJob = countJob(async ({ complete }) => {
      await createJobs(backend).cancel(job, 'A1', { reason: 'too late' });
      return complete({ writes: [order] });
    });

    const failedIds = await runJob(backend, job);

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'cancelled', failures: 0 });
    expect(await runRelay(backend)).toMatchObject([{ data: { reason: 'too late' } }]);
  });

  it('commits none of them if the worker has lost the job', async () => {
    const backend = createTestBackend();
    const job: CountJob = countJob(async ({ complete }) => {
      await createJobs(backend).retry(job, 'A1', { force: true });
      return complete({ writes: [order] });
    });

    const failedIds = await runJob(backend, job);

    expect(failedIds).toEqual(['A1']);
    expect(backend.store.peek('own', { pk: 'order', sk: 'row' })).toBeUndefined();
  });

  it('fails the job if one of them changes the job’s own row', async () => {
    const backend = createTestBackend();
    const job = countJob(async ({ id, complete }) => {
      const jobs = { ...own, name: 'jobs' };
      return complete({ writes: [{ delete: jobs, key: jobRowKey(id) }] });
    });

    await runJob(backend, job);

    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'failed',
      generation: 1,
      failure: { code: 'not-in-uses' },
    });
  });
});

describe('a progress note whose response arrives after the attempt’s end', () => {
  it('does not change which outcome is reported', async () => {
    const backend = createTestBackend();
    let respond = (): void => {};
    const late = new Promise<void>((resolve) => {
      respond = resolve;
    });
    const store: Store = Object.assign(Object.create(backend.store), {
      commit: async (writes: readonly StoreWrite[]) => {
        const commit = await backend.store.commit(writes);
        const [write] = writes;
        if (write?.kind === 'update' && Object(write.set).progress !== undefined) await late;
        if (write?.kind === 'update' && Object(write.set).status === 'cancelled') {
          respond();
          await new Promise((resolve) => setImmediate(resolve));
        }
        return commit;
      },
    });
    const job: CountJob = countJob(async (attempt) => {
      void attempt.progress({ half: true });
      await new Promise((resolve) => setImmediate(resolve));
      await createJobs(backend).cancel(job, 'A1');
      return attempt.retryLater({ after: seconds(5) });
    });

    const failedIds = await runJob(backend, job, store);

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'cancelled' });
    expect(backend.kinds()).toContain('job-cancelled');
    expect(backend.kinds()).not.toContain('job-waiting');
  });
});

describe('an upload that is running at the deadline', () => {
  it('completes its job if it ends within the grace period', async () => {
    const backend = createTestBackend();
    const job = countJob(async (attempt) => {
      const source = (async function* () {
        yield 'a';
        advanceClock(backend, seconds(55));
        expect(attempt.remaining()).toBe(0);
        yield 'b';
      })();
      return attempt.complete({ file: await attempt.writeFile('file', source, text) });
    });

    const failedIds = await runJob(backend, job);

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'succeeded',
      result: [{ size: 2 }],
    });
  });

  it('is stopped after the grace period, and the job is retried and scheduled for a sweep', async () => {
    const backend = createTestBackend();
    let late: Promise<unknown> = Promise.resolve();
    const job = countJob(async (attempt) => {
      const source = (async function* () {
        yield 'a';
        advanceClock(backend, seconds(55));
        advanceClock(backend, seconds(1));
        yield 'b';
      })();
      late = attempt.writeFile('file', source, text);
      return attempt.complete({ file: (await late) as never });
    });

    const failedIds = await runJob(backend, job);

    await expect(late).rejects.toMatchObject({ code: 'attempt-closed' });
    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      mayHaveOrphans: true,
    });
    expect(backend.bucket.keys('results/')).toEqual([]);
  });
});

describe('a job message', () => {
  it('works on a standard queue too', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const records = (await submitJobMessages(backend, job, 'A1', 'A2')).map((record) => ({
      ...record,
      eventSourceARN: 'arn:aws:sqs:eu-west-1:000000000000:queue',
    }));

    const response = await createHandlerOn(job, backend)(
      createSqsEvent(...records),
      createContext(backend),
    );

    expect(response.batchItemFailures).toEqual([]);
    for (const name of ['A1', 'A2'])
      expect(backend.job('count', name)).toMatchObject({ status: 'succeeded', generation: 1 });
  });

  it('counts a failure if the input’s schema throws in the worker after maxUnavailable', async () => {
    const backend = createTestBackend();
    await submitJobMessages(backend, countJob(completeWithInput), 'A1');
    const validate = () => {
      throw new TypeError('the schema is broken');
    };
    const broken = defineJob({
      name: 'count',
      input: { '~standard': { version: 1, vendor: 'own', validate } },
      retry: { maxAttempts: 2, maxUnavailable: seconds(0) },
      run: async () => {},
    });

    await deliverLastJobMessage(backend, broken);
    const between = backend.job('count', 'A1');
    await endWait(backend, 'count', 'A1');
    await deliverLastJobMessage(backend, broken);

    expect(between).toMatchObject({ status: 'waiting', reason: 'retry', failures: 1 });
    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'failed',
      failure: {
        code: 'input-invalid',
        message: expect.stringContaining('TypeError: the schema is broken'),
      },
    });
  });
});

describe('the remaining time of an attempt', () => {
  it.each([
    ['its timeout, if that is shorter', seconds(20), [20, 15, 0]],
    ['that of the invocation otherwise', minutes(15), [55, 50, 0]],
  ])('is %s', async (_, attempt, expected) => {
    const backend = createTestBackend();
    const seen: number[] = [];
    const job = countJob(
      async (own) => {
        for (const elapsed of [0, 5, 60]) {
          advanceClock(backend, seconds(elapsed));
          seen.push(own.remaining() / 1_000);
        }
        return completeWithInput(own);
      },
      { timeout: attempt },
    );

    await runJob(backend, job);

    expect(seen).toEqual(expected);
  });
});

describe('a lease', () => {
  it('follows the job’s timeout if the runtime has no deadline', async () => {
    const backend = createTestBackend();
    const job = defineJob({
      name: 'count',
      input: v.object({ n: v.number() }),
      timeout: minutes(15),
      run: async () => backend.job('count', 'A1')['leaseUntil'] as number,
    });
    await submitJobMessages(backend, job as never, 'A1');

    await createHandlerOn(job, backend)(createSqsEvent(findJobMessage(backend, 'A1')), {} as never);

    const view = await createJobs(backend).get(job, 'A1');
    expect(view).toMatchObject({ output: backend.clock.now() + minutes(15) + seconds(1 + 7) });
  });
});
