import type { SQSRecord } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import {
  type Attempt,
  type Backend,
  createJobs,
  minutes,
  permanent,
  seconds,
  transient,
} from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import {
  createContext,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../../support/backend.ts';
import {
  advanceUntilSettled,
  type CountRun,
  completeWithInput,
  countJob,
  createUnreliableStore,
  findJobMessage,
  runRelay,
  submitJobMessages,
} from '../../support/count-job.ts';
import { own } from '../../support/tables.ts';
import { advanceClock, type CountJob, getFailedIds } from '../helpers.ts';

const text = { contentType: 'text/plain' };

/** Delivers the records in one invocation, and returns the ids of those that SQS would redeliver. */
const deliver = (
  backend: Backend & Pick<TestBackend, 'clock'>,
  job: CountJob,
  ...records: readonly SQSRecord[]
) =>
  createHandlerOn(job, backend)(createSqsEvent(...records), createContext(backend)).then(
    getFailedIds,
  );

/** Whether the commit ends an attempt. */
const isEnd = ([write]: readonly StoreWrite[]): boolean =>
  write?.kind === 'update' && String(Object(write.set).status ?? 'running') !== 'running';

describe('a batch of job messages', () => {
  it('continues after one of its jobs has failed', async () => {
    const backend = createTestBackend();
    const job = countJob(async (attempt) =>
      attempt.input.n === 1 ? Promise.reject(permanent('no', 'no')) : completeWithInput(attempt),
    );

    const failedIds = await deliver(
      backend,
      job,
      ...(await submitJobMessages(backend, job, 'A1', 'A2')),
    );

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'failed' });
    expect(backend.job('count', 'A2')).toMatchObject({ status: 'succeeded' });
  });

  it('defers only the message group of a job that another worker owns', async () => {
    const backend = createTestBackend();
    const failedIds: string[][] = [];
    const records: SQSRecord[] = [];
    const job: CountJob = countJob(async (attempt) => {
      if (attempt.key === 'A1') failedIds.push(await deliver(backend, job, ...records));
      return completeWithInput(attempt);
    });
    records.push(...(await submitJobMessages(backend, job, 'A1', 'A2', 'B1')));

    await deliver(backend, job, findJobMessage(backend, 'A1'));

    expect(failedIds).toEqual([['A1', 'A2']]);
    expect(backend.job('count', 'A2')).toMatchObject({ status: 'queued', generation: 0 });
    expect(backend.job('count', 'B1')).toMatchObject({ status: 'succeeded' });
    expect(backend.hidden).toEqual([
      { receiptHandle: 'handle-A1', timeout: seconds(60) },
      { receiptHandle: 'handle-A2', timeout: seconds(63) },
    ]);
  });

  it('completes the other jobs if one is taken from its worker', async () => {
    const backend = createTestBackend();
    const job: CountJob = countJob(async (attempt) => {
      if (attempt.key === 'A1') await createJobs(backend).retry(job, 'A1', { force: true });
      return completeWithInput(attempt);
    });

    const failedIds = await deliver(
      backend,
      job,
      ...(await submitJobMessages(backend, job, 'A1', 'B1', 'C1')),
    );

    expect(failedIds).toEqual(['A1']);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'waiting', failures: 0 });
    for (const name of ['B1', 'C1'])
      expect(backend.job('count', name)).toMatchObject({ status: 'succeeded' });
  });

  it('counts failures in the job’s row and ignores the receive count', async () => {
    const backend = createTestBackend();
    const job = countJob(async () => {
      throw transient('busy', 'busy');
    });
    const [record] = await submitJobMessages(backend, job, 'A1');
    const attributes = { ...record?.attributes, ApproximateReceiveCount: '900' };

    const failedIds = await deliver(backend, job, { ...record, attributes } as SQSRecord);

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'waiting', failures: 1 });
  });
});

describe('a lease', () => {
  it.each([
    ['longer', minutes(15)],
    ['shorter', seconds(10)],
  ])(
    'outlasts the invocation by request timeout and clock skew, if the job’s timeout is %s',
    async (_, timeout) => {
      const timeLeft = minutes(1);
      const backend = createTestBackend();
      const since = backend.clock.now();
      let lease: unknown;
      const job = countJob(
        async (attempt) => {
          lease = backend.job('count', attempt.key)['leaseUntil'];
          return completeWithInput(attempt);
        },
        { timeout },
      );
      const records = await submitJobMessages(backend, job, 'A1');

      await createHandlerOn(job, backend)(
        createSqsEvent(...records),
        createContext(backend, timeLeft),
      );

      expect(lease).toBe(since + timeLeft + seconds(5) + seconds(2));
    },
  );

  it('leaves no timer that could fire in a later invocation', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput, { timeout: seconds(10) });

    await deliver(backend, job, ...(await submitJobMessages(backend, job, 'A1')));

    expect(backend.clock.next()).toBeUndefined();
  });
});

describe('a claim that gets no response', () => {
  it.each([
    [
      'runs its job if it has succeeded',
      'response-lost',
      [],
      { status: 'succeeded', generation: 1 },
    ],
    [
      'returns the job’s message if the claim never arrived',
      'request-lost',
      ['A1'],
      { status: 'queued', generation: 0 },
    ],
  ] as const)('%s', async (_, fate, redelivered, row) => {
    const backend = createTestBackend();
    const store = createUnreliableStore(backend.store, (writes) =>
      isEnd(writes) ? 'arrives' : fate,
    );
    const job = countJob(async () => ({ n: 1 }));
    const records = await submitJobMessages(backend, job, 'A1');

    const delivery = deliver({ ...backend, store }, job, ...records);

    expect(await advanceUntilSettled(backend, delivery)).toEqual(redelivered);
    expect(backend.job('count', 'A1')).toMatchObject({ ...row, crashes: 0, failures: 0 });
  });
});

describe('the end of an attempt', () => {
  it('counts no failure if all responses are lost, and the redelivered message finds the job ended', async () => {
    const backend = createTestBackend();
    const store = createUnreliableStore(backend.store, (writes) =>
      isEnd(writes) ? 'response-lost' : 'arrives',
    );
    const job = countJob(async (attempt) =>
      attempt.complete({ file: await attempt.writeFile('file', 'x', text), output: { n: 1 } }),
    );
    const records = await submitJobMessages(backend, job, 'A1');

    const first = await advanceUntilSettled(
      backend,
      deliver({ ...backend, store }, job, ...records),
    );
    const second = await deliver(backend, job, ...records);

    expect([first, second]).toEqual([['A1'], []]);
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({
        kind: 'message-failed',
        failure: expect.objectContaining({ code: 'end-unconfirmed' }),
      }),
    );
    const { result, ...row } = backend.job('count', 'A1') as { result?: [{ key: string }] };
    expect(row).toMatchObject({ status: 'succeeded', generation: 1, failures: 0 });
    expect(await backend.bucket.head(result?.[0].key ?? '')).toBeDefined();
    expect(await runRelay(backend)).toHaveLength(1);
  });

  it('counts as a crash if its request never arrives', async () => {
    const backend = createTestBackend();
    const store = createUnreliableStore(backend.store, (writes) =>
      isEnd(writes) ? 'request-lost' : 'arrives',
    );
    const job = countJob(completeWithInput);
    const records = await submitJobMessages(backend, job, 'A1');

    const first = await advanceUntilSettled(
      backend,
      deliver({ ...backend, store }, job, ...records),
    );
    advanceClock(backend, minutes(2));
    const second = await deliver(backend, job, ...records);
    await runRelay(backend);
    const retry = await deliver(backend, job, findJobMessage(backend, 'A1'));

    expect([first, second, retry]).toEqual([['A1'], [], []]);
    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'succeeded',
      generation: 2,
      crashes: 1,
      failures: 0,
    });
    expect(await runRelay(backend)).toHaveLength(1);
  });

  it('is recognized after a lost response, although the user’s own writes would be refused now', async () => {
    const backend = createTestBackend();
    let lost = 0;
    const store = createUnreliableStore(backend.store, (writes) =>
      isEnd(writes) && lost++ === 0 ? 'response-lost' : 'arrives',
    );
    const order = { put: own, item: { pk: 'order', sk: 'row' }, when: 'absent' } as const;
    const job = countJob(async ({ complete }) => complete({ writes: [order] }));
    const records = await submitJobMessages(backend, job, 'A1');

    const failedIds = await advanceUntilSettled(
      backend,
      deliver({ ...backend, store }, job, ...records),
    );

    expect(failedIds).toEqual([]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'succeeded', failures: 0 });
    expect(backend.kinds()).toContain('job-succeeded');
  });

  it('changes nothing if it is sent again after another worker has claimed the job', async () => {
    const backend = createTestBackend();
    const records: SQSRecord[] = [];
    const store = createUnreliableStore(backend.store, (writes) =>
      isEnd(writes) ? 'response-lost' : 'arrives',
    );
    const slow: CountRun = async (attempt) => {
      if (attempt.generation === 1) return attempt.retryLater({ after: seconds(5) });
      return completeWithInput(attempt);
    };
    const job = countJob(slow);
    records.push(...(await submitJobMessages(backend, job, 'A1')));

    const first = deliver({ ...backend, store }, job, ...records);
    await new Promise((resolve) => setImmediate(resolve));
    await createJobs(backend).retry(job, 'A1');
    await runRelay(backend);
    const second = await deliver(backend, job, findJobMessage(backend, 'A1'));
    const failedIds = await advanceUntilSettled(backend, first);

    expect([failedIds, second]).toEqual([['A1'], []]);
    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'succeeded',
      generation: 2,
      version: 6,
    });
    expect(await runRelay(backend)).toHaveLength(1);
  });
});

describe('a progress note', () => {
  it.each<[string, Parameters<typeof createUnreliableStore>[1]]>([
    ['whose response is lost', () => 'response-lost'],
    ['that never arrives', () => 'request-lost'],
  ])('%s stops neither the attempt nor later notes', async (_, decide) => {
    const backend = createTestBackend();
    const signals: boolean[] = [];
    let notes = 0;
    const isNote = ([write]: readonly StoreWrite[]) =>
      write?.kind === 'update' && Object(write.set).progress !== undefined;
    const store = createUnreliableStore(backend.store, (writes) =>
      isNote(writes) && notes++ === 0 ? decide(writes) : 'arrives',
    );
    const saveProgress = async (attempt: Attempt<unknown>, n: number) => {
      await attempt.progress({ n });
      signals.push(attempt.signal.aborted);
      await backend.clock.sleep(seconds(3));
    };
    const job = countJob(async (attempt) => {
      await saveProgress(attempt, 1);
      await saveProgress(attempt, 2);
      expect(backend.job('count', 'A1')).toMatchObject({ progress: { n: 2 } });
      return completeWithInput(attempt);
    });

    const failedIds = await advanceUntilSettled(
      backend,
      deliver({ ...backend, store }, job, ...(await submitJobMessages(backend, job, 'A1'))),
    );

    expect(failedIds).toEqual([]);
    expect(signals).toEqual([false, false]);
    // The first note is sent twice.
    expect(notes).toBe(3);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'succeeded' });
  });
});

describe('a job’s row', () => {
  it('has no time to live without a retention, because it holds the generation', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const records = await submitJobMessages(backend, job, 'A1');
    const before = backend.job('count', 'A1');
    await deliver(backend, job, ...records);
    await runRelay(backend);

    expect(before).not.toHaveProperty('ttl');
    expect(backend.job('count', 'A1')).not.toHaveProperty('ttl');
  });

  it('gives its result to a caller who submits the same key again', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    await deliver(backend, job, ...(await submitJobMessages(backend, job, 'A1')));

    const again = await createJobs(backend).submit(job, {
      key: 'A1',
      input: { n: 1 },
    });

    expect(again).toMatchObject({
      created: false,
      status: 'succeeded',
      output: { n: 1 },
    });
  });
});
