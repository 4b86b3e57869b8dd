import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import {
  type Backend,
  createJobs,
  defineJob,
  minutes,
  permanent,
  seconds,
  transient,
} from '../../../lib/index.ts';
import type { Usable } from '../../../lib/jobs/tables/uses.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../../support/backend.ts';
import { type CountRun, completeWithInput, countJob, runRelay } from '../../support/count-job.ts';
import { definePlainTable, own } from '../../support/tables.ts';
import { advanceClock, type CountJob, endWait, getFailedIds } from '../helpers.ts';

/** Submits a job and returns its message. */
async function submitJob(backend: TestBackend, job: CountJob, id = 'A1') {
  await createJobs(backend).submit(job, { key: 'a', input: { n: 1 } });
  return getLastJobMessage(backend, id);
}

/** Runs the relay and returns the newest job message. */
async function getLastJobMessage(backend: TestBackend, id = 'A1') {
  await runRelay(backend);
  const jobMessage = backend.sent.findLast(({ target }) => target === 'job-count');
  return createRecord(id, {
    body: jobMessage?.entry.body ?? '',
    group: jobMessage?.entry.groupId ?? '',
  });
}

const deliver = (backend: TestBackend, job: CountJob, record: ReturnType<typeof createRecord>) =>
  createHandlerOn(job, backend)(createSqsEvent(record), createContext(backend));

describe('a worker', () => {
  it('needs one write each to submit, claim and complete a job, and no read', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const commits: number[] = [];
    const countingBackend: Backend = {
      ...backend,
      store: {
        knows: () => true,
        read: () => {
          throw new Error('the happy path reads nothing');
        },
        commit: (writes) => {
          commits.push(writes.length);
          return backend.store.commit(writes);
        },
        query: (table, options) => backend.store.query(table, options),
        scan: (table) => backend.store.scan(table),
      },
    };

    await createJobs(countingBackend).submit(job, { key: 'a', input: { n: 1 } });
    const record = await getLastJobMessage(backend);
    const response = await createHandlerOn(job, countingBackend)(
      createSqsEvent(record),
      createContext(backend),
    );

    expect(getFailedIds(response)).toEqual([]);
    expect(commits).toEqual([1, 1, 1]);
    expect(backend.job('count', 'a')).toMatchObject({
      status: 'succeeded',
      generation: 1,
      version: 3,
    });
    expect(backend.job('count', 'a')).not.toHaveProperty('mayHaveOrphans');
  });

  it('acknowledges a duplicate job message without shortening the delay of a retry', async () => {
    const backend = createTestBackend();
    const job = countJob(async ({ retryLater }) => retryLater({ after: minutes(7) }));
    const record = await submitJob(backend, job);
    await deliver(backend, job, record);

    const response = await deliver(backend, job, record);

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'waiting', generation: 1 });
  });

  it('reads each part of a lazy backend at start', async () => {
    const backend = createTestBackend();
    const touched: string[] = [];
    const lazy = new Proxy(Object.create(backend) as typeof backend, {
      get: (_, part: keyof typeof backend) => {
        touched.push(part);
        return backend[part];
      },
      ownKeys: () => [],
    });
    const job = countJob(completeWithInput);
    const record = await submitJob(backend, job);

    const handler = createHandlerOn(job, lazy);
    const atStart = [...touched];
    const response = await handler(createSqsEvent(record), createContext(backend));

    expect(getFailedIds(response)).toEqual([]);
    expect(atStart).toEqual(
      expect.arrayContaining(['store', 'bucket', 'visibility', 'clock', 'random', 'observe']),
    );
  });

  it('acknowledges a message whose job was deleted', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const record = await submitJob(backend, job);
    const { pk = '', sk = '' } = backend.storedJob('count', 'a') as { pk?: string; sk?: string };
    await backend.store.commit([{ kind: 'delete', table: 'jobs', key: { pk, sk }, when: [] }]);

    const response = await deliver(backend, job, record);

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.kinds()).toContain('job-message-ignored');
  });

  it('defers the message of an unknown job without counting a failure', async () => {
    const backend = createTestBackend();
    const record = await submitJob(backend, countJob(completeWithInput));
    const other = defineJob({ name: 'other', input: v.object({}), run: async () => {} });

    const response = await createHandlerOn(other, backend)(
      createSqsEvent(record),
      createContext(backend),
    );

    expect(getFailedIds(response)).toEqual(['A1']);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'queued', failures: 0 });
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({ kind: 'job-message-deferred', reason: 'unknown-job' }),
    );
  });

  it.each([0, 1])(
    'defers a message if a newer deployment wrote the job’s row, at generation %i',
    async (generation) => {
      const backend = createTestBackend();
      const job = countJob(completeWithInput);
      const record = await submitJob(backend, job);
      const { pk = '', sk = '' } = backend.storedJob('count', 'a') as { pk?: string; sk?: string };
      const newer: StoreWrite = {
        kind: 'update',
        table: 'jobs',
        key: { pk, sk },
        when: [],
        set: { schema: 2, generation },
      };
      await backend.store.commit([newer]);

      const response = await deliver(backend, job, record);

      expect(getFailedIds(response)).toEqual(['A1']);
      expect(backend.job('count', 'a')).toMatchObject({ status: 'queued', generation });
      expect(backend.hidden).toEqual([{ receiptHandle: 'handle-A1', timeout: seconds(60) }]);
      expect(backend.telemetry).toContainEqual(
        expect.objectContaining({ kind: 'job-message-deferred', reason: 'newer-schema' }),
      );
    },
  );

  it.each([
    ['the type of an event', { type: 'count.succeeded' }],
    ['no job name', { type: '.run' }],
    ['the id of another job', { subject: `other-${'0'.repeat(32)}` }],
    [
      'the id of a job whose name only starts the same',
      { subject: `count-more-${'0'.repeat(32)}` },
    ],
  ])('dead-letters a job message that has %s, and claims nothing', async (_, wrong) => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const record = await submitJob(backend, job);
    const before = backend.job('count', 'a');
    const body = JSON.stringify({ ...JSON.parse(record.body), ...wrong });

    const response = await deliver(backend, job, createRecord('A1', { body }));

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toEqual(before);
    expect(backend.sent.at(-1)).toMatchObject({
      target: 'dead-letters',
      entry: { id: 'dead:A1', body },
    });
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({ failure: expect.objectContaining({ code: 'not-a-job-message' }) }),
    );
    expect(backend.kinds()).toContain('job-message-invalid');
  });

  it.each(['not json', '{}', '{"specversion":"1.0"}'])(
    'dead-letters only the record that it cannot read as a job message: %s',
    async (body) => {
      const backend = createTestBackend();
      const job = countJob(completeWithInput);
      const good = await submitJob(backend, job);

      const response = await createHandlerOn(job, backend)(
        createSqsEvent(createRecord('B1', { body }), good),
        createContext(backend),
      );

      expect(getFailedIds(response)).toEqual([]);
      expect(backend.sent.at(-1)).toMatchObject({
        target: 'dead-letters',
        entry: { groupId: 'B', body },
      });
      expect(backend.telemetry).toContainEqual(
        expect.objectContaining({
          kind: 'message-dead-lettered',
          failure: expect.objectContaining({ code: 'envelope-unreadable' }),
        }),
      );
    },
  );
});

describe('a handler that does not complete its job', () => {
  it('is retried with a backoff until maxAttempts is reached', async () => {
    const backend = createTestBackend();
    const job = countJob(
      async () => {
        throw transient('busy', 'the carrier asked us to wait');
      },
      { retry: { maxAttempts: 3 } },
    );
    const record = await submitJob(backend, job);

    const first = await deliver(backend, job, record);
    const firstDelay = await endWait(backend, 'count', 'a');
    const second = await deliver(backend, job, await getLastJobMessage(backend));
    const secondDelay = await endWait(backend, 'count', 'a');
    const third = await deliver(backend, job, await getLastJobMessage(backend));

    expect([first, second, third].flatMap(getFailedIds)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({
      status: 'failed',
      failures: 2,
      generation: 3,
      failure: { code: 'busy', message: 'the carrier asked us to wait' },
    });
    expect(Math.min(firstDelay, secondDelay)).toBeGreaterThanOrEqual(seconds(2));
    expect(await runRelay(backend)).toMatchObject([
      { type: 'count.failed', sequence: 1, data: { code: 'busy' } },
    ]);
  });

  it.each<[string, CountRun<Usable>, string]>([
    [
      'permanent(…)',
      async () => {
        throw permanent('no-data', 'there is none');
      },
      'no-data',
    ],
    [
      'a completion that it does not return',
      async ({ complete }) => void complete({ writes: [] }),
      'answer-not-returned',
    ],
    [
      'a retryLater that it does not return',
      async ({ retryLater, complete }) => retryLater({ after: seconds(5) }) && complete({}),
      'answer-not-returned',
    ],
    [
      'a completion inside its output',
      async ({ complete }) => [complete({})] as never,
      'answer-not-returned',
    ],
    [
      'a candidate that it did not write',
      async ({ complete }) =>
        complete({ file: { key: 'results/x', size: 1, checksum: '' } as never }),
      'file-of-another-attempt',
    ],
    [
      'false as its file',
      async ({ complete }) => complete({ file: false as never }),
      'file-of-another-attempt',
    ],
    [
      'null as its file',
      async ({ complete }) => complete({ file: null as never }),
      'file-of-another-attempt',
    ],
    ['an output that does not survive JSON', async () => ({ n: Number.NaN }), 'output-not-json'],
    [
      'an event above 64 KB',
      async () => ({ n: 1, more: 'x'.repeat(64 * 1024) }),
      'event-too-large',
    ],
    [
      'more than 99 writes',
      async ({ complete }) =>
        complete({
          writes: Array.from({ length: 100 }, (_, i) => ({
            put: own,
            item: { pk: String(i), sk: 'row' },
          })),
        }),
      'writes-too-many',
    ],
    [
      'two writes to the same row',
      async ({ complete }) =>
        complete({
          writes: [1, 2].map(() => ({
            put: own,
            item: { pk: 'same', sk: 'row' },
          })),
        }),
      'writes-collide',
    ],
  ])('fails the job at once with %s', async (_, run, code) => {
    const backend = createTestBackend();
    const job = countJob(run);

    const response = await deliver(backend, job, await submitJob(backend, job));

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'failed', failure: { code } });
    expect(await runRelay(backend)).toMatchObject([{ type: 'count.failed', data: { code } }]);
  });

  it('says to return the file of a large output, because the job would otherwise succeed without it', async () => {
    const backend = createTestBackend();
    const job = countJob(async () => ({ n: 1, more: 'x'.repeat(64 * 1024) }));

    await deliver(backend, job, await submitJob(backend, job));

    expect(backend.job('count', 'a')).toMatchObject({
      failure: { message: expect.stringContaining('return job.complete({ file })') },
    });
  });

  it('has its failure saved in the row, cut to 4 KB', async () => {
    const backend = createTestBackend();
    const job = countJob(async () => {
      throw permanent('long', 'ä'.repeat(10_000), { facts: { more: 'x'.repeat(5_000) } });
    });

    await deliver(backend, job, await submitJob(backend, job));

    const row = backend.job('count', 'a');
    expect(row).toMatchObject({ status: 'failed', failure: { code: 'long', facts: {} } });
    expect(JSON.stringify(row).length).toBeLessThan(8_000);
  });

  it('fails with its own code even if a fact can’t be stored', async () => {
    const backend = createTestBackend();
    const job = countJob(async () => {
      throw permanent('odd', 'odd facts', {
        facts: { ratio: Number.NaN, big: 1n as never, list: ['a'], ok: 1, is: true },
      });
    });

    await deliver(backend, job, await submitJob(backend, job));

    expect(backend.job('count', 'a')).toMatchObject({
      failure: {
        code: 'odd',
        facts: { ratio: expect.stringContaining('is NaN'), big: '1', list: ['a'], ok: 1, is: true },
      },
    });
  });

  it('has its message redelivered if DynamoDB rejects every outcome', async () => {
    const backend = createTestBackend();
    const commit = backend.store.commit.bind(backend.store);
    let commits = 0;
    const job = countJob(async () => {
      backend.store.commit = async () => {
        commits += 1;
        throw permanent('row-too-large', 'a row has at most 400 KB');
      };
    });
    const record = await submitJob(backend, job);

    const response = await deliver(backend, job, record);
    backend.store.commit = commit;

    expect(getFailedIds(response)).toEqual(['A1']);
    expect(commits).toBe(2);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'running', generation: 1 });
  });

  it('waits as long as retryLater says, without counting towards a limit', async () => {
    const backend = createTestBackend();
    const job = countJob(async ({ retryLater }) => retryLater({ after: minutes(7) }));
    const record = await submitJob(backend, job);

    await deliver(backend, job, record);
    const firstDelay = await endWait(backend, 'count', 'a');
    await deliver(backend, job, await getLastJobMessage(backend));
    const secondDelay = await endWait(backend, 'count', 'a');

    expect([firstDelay, secondDelay]).toEqual([minutes(7), minutes(7)]);
    expect(backend.job('count', 'a')).toMatchObject({
      status: 'queued',
      generation: 2,
      failures: 0,
    });
  });

  it('counts as failed if it stops after the abort signal', async () => {
    const backend = createTestBackend();
    const job = countJob(async (attempt) => {
      advanceClock(backend, seconds(55));
      attempt.signal.throwIfAborted();
    });
    const record = await submitJob(backend, job);

    const response = await deliver(backend, job, record);

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failures: 1,
    });
  });

  it('counts as failed if it runs too long, and its later requests are not sent', async () => {
    const backend = createTestBackend();
    let late: Promise<unknown> = Promise.resolve();
    const job = countJob(
      async (attempt) => {
        await new Promise<void>((resolve) => {
          attempt.signal.addEventListener('abort', () => {
            advanceClock(backend, seconds(1));
            late = new Promise((go) => setTimeout(go, 5)).then(() => {
              resolve();
              return attempt.writeFile('late', 'x', { contentType: 'text/plain' });
            });
            late.catch(() => {});
          });
          advanceClock(backend, seconds(10));
        });
      },
      { timeout: seconds(10) },
    );
    const record = await submitJob(backend, job);

    const response = await deliver(backend, job, record);

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failures: 1,
      failure: { code: 'timed-out' },
    });
    await expect(late).rejects.toMatchObject({ code: 'attempt-closed', action: 'retry-uncounted' });
  });
});

describe('the user’s own writes of a completion', () => {
  const key = { pk: 'o-1', sk: 'row' };
  const userWrite = { put: own, item: { ...key, state: 'exported' }, when: 'absent' } as const;

  it('prevent it if their condition fails, which counts as a failure', async () => {
    const backend = createTestBackend();
    await backend.store.commit([{ kind: 'put', table: 'own', key, fields: {}, when: [] }]);
    const job = countJob(async ({ complete }) => complete({ writes: [userWrite] }));

    const response = await deliver(backend, job, await submitJob(backend, job));

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failures: 1,
      failure: { code: 'condition-failed', facts: { index: 0 } },
    });
  });

  it('delay it without a failure while their table is not deployed', async () => {
    const backend = createTestBackend();
    const table = definePlainTable('new');
    const job = countJob(async ({ complete }) => complete({ writes: [{ delete: table, key }] }), {
      uses: [table],
    });

    await deliver(backend, job, await submitJob(backend, job));

    expect(backend.job('count', 'a')).toMatchObject({
      reason: 'retry',
      failures: 0,
      failure: { code: 'table-unknown' },
    });
  });
});

describe('cancelling a job', () => {
  const cancel = (backend: TestBackend, job: CountJob, force = false) =>
    createJobs(backend).cancel(job, 'a', { force, reason: 'not needed' });

  it('still lets its running handler complete it', async () => {
    const backend = createTestBackend();
    const job: CountJob = countJob(async () => {
      await cancel(backend, job);
    });

    const response = await deliver(backend, job, await submitJob(backend, job));

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'succeeded' });
  });

  it.each<[string, CountRun]>([
    [
      'a failure',
      async () => {
        throw transient('busy', 'busy');
      },
    ],
    ['retryLater(…)', async ({ retryLater }) => retryLater({ after: seconds(1) })],
    [
      'a permanent failure',
      async () => {
        throw permanent('x', 'x');
      },
    ],
  ])('turns %s into a cancelled job with its event', async (_, run) => {
    const backend = createTestBackend();
    const job: CountJob = countJob(async (attempt) => {
      await cancel(backend, job);
      return run(attempt);
    });

    const response = await deliver(backend, job, await submitJob(backend, job));

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'cancelled', failures: 0 });
    expect(await runRelay(backend)).toMatchObject([
      { type: 'count.cancelled', data: { reason: 'not needed' } },
    ]);
  });

  it('with force refuses the worker’s completion, and the job’s message is acknowledged', async () => {
    const backend = createTestBackend();
    const job: CountJob = countJob(async () => {
      await cancel(backend, job, true);
    });

    const response = await deliver(backend, job, await submitJob(backend, job));

    expect(getFailedIds(response)).toEqual([]);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'cancelled', generation: 2 });
    expect(await runRelay(backend)).toMatchObject([{ type: 'count.cancelled' }]);
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({ kind: 'write-refused', action: 'complete', currentGeneration: 2 }),
    );
  });
});

describe('retrying a running job with force', () => {
  it('refuses its worker’s completion, and the job runs again', async () => {
    const backend = createTestBackend();
    let runs = 0;
    const job: CountJob = countJob(async () => {
      runs += 1;
      if (runs === 1) await createJobs(backend).retry(job, 'a', { force: true });
      return { n: runs };
    });
    const record = await submitJob(backend, job);

    const response = await deliver(backend, job, record);
    const again = await deliver(backend, job, await getLastJobMessage(backend, 'A2'));

    expect([response, again].map(getFailedIds)).toEqual([['A1'], []]);
    expect(backend.job('count', 'a')).toMatchObject({ status: 'succeeded', generation: 3 });
    expect(await runRelay(backend)).toMatchObject([{ type: 'count.succeeded', data: { n: 2 } }]);
  });
});

describe('a worker that has lost its job', () => {
  it('does not pass the error that stopped its handler to retry.classify', async () => {
    const backend = createTestBackend();
    const errors: unknown[] = [];
    const job: CountJob = countJob(
      async (attempt) => {
        await createJobs(backend).retry(job, attempt.key, { force: true });
        await attempt.progress('half');
        throw attempt.signal.reason;
      },
      { retry: { classify: (error) => void errors.push(error) } },
    );
    const handler = createHandlerOn(job, backend);

    await handler(createSqsEvent(await submitJob(backend, job)), createContext(backend));

    expect(backend.kinds()).toContain('write-refused');
    expect(errors).toEqual([]);
  });
});
