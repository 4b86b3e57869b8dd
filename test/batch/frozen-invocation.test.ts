import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { Clock } from '../../lib/core/ports/clock.ts';
import type { Store } from '../../lib/core/ports/store.ts';
import { milliseconds } from '../../lib/core/time.ts';
import {
  type Backend,
  createJobs,
  defineJob,
  type Instant,
  isFailure,
  minutes,
  seconds,
} from '../../lib/index.ts';
import { sweepHandler } from '../../lib/jobs/maintenance/sweeper.ts';
import { relayHandler } from '../../lib/jobs/outbox/relay.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../support/backend.ts';
import {
  advanceUntilSettled,
  completeWithInput,
  countJob,
  runRelay,
  submitJobMessages,
} from '../support/count-job.ts';
import { createQueueHandler } from '../support/queues.ts';

/** Creates a backend whose process can be frozen: time passes, but no timer fires. */
function createFreezableBackend(
  overrides: (backend: TestBackend) => Partial<Backend> = () => ({}),
) {
  const base = createTestBackend();
  let frozen = 0;
  const clock: Clock = {
    now: () => (base.clock.now() + frozen) as Instant,
    alarm: (time, callback) => base.clock.alarm((time - frozen) as Instant, callback),
    sleep: (length, signal) => base.clock.sleep(length, signal),
  };
  const backend: Backend = { ...base, ...overrides(base), clock };
  const freeze = (length: number): void => {
    frozen += length;
  };
  return { base, backend, freeze };
}

async function* bytes(text = 'x'): AsyncGenerator<Uint8Array> {
  yield new TextEncoder().encode(text);
}

const textMetadata = { contentType: 'text/plain' };
const failedResponse = { batchItemFailures: [{ itemIdentifier: 'A1' }] };
const errorCode = (error: unknown) => (isFailure(error) ? error.code : String(error));

const listKeys = (backend: Backend) => Array.fromAsync(backend.bucket.list(''));

describe('an invocation that resumes after its timeout, before its timers fire', () => {
  it('sends no request of the job and does not complete it', async () => {
    const { base, backend, freeze } = createFreezableBackend();
    const refusals: string[] = [];
    const job: ReturnType<typeof countJob> = countJob(async (attempt) => {
      freeze(minutes(2));
      for (const request of [
        attempt.writeFile('n', 'x', textMetadata),
        attempt.progress({ percent: 1 }),
        attempt.commit('next', [{ submit: job, key: 'next', input: { n: 2 } }]),
      ])
        await request.catch((error: unknown) => refusals.push(errorCode(error)));
    });
    const [record] = await submitJobMessages(base, job, 'A1');
    const response = await createHandlerOn(job, backend)(
      createSqsEvent(record ?? createRecord('A1')),
      createContext(base),
    );

    expect(refusals).toEqual(['attempt-closed', 'attempt-closed']);
    expect(response).toEqual(failedResponse);
    expect(base.job('count', 'A1')).toMatchObject({ status: 'running', generation: 1, version: 2 });
    expect(await listKeys(backend)).toEqual([]);
    expect(base.hidden).toEqual([]);
    expect(base.kinds()).not.toContain('write-refused');
  });

  it('reports its message as timed out, because another worker may have it', async () => {
    const { base, backend, freeze } = createFreezableBackend();
    const settings = {
      parse: String,
      async handle() {
        freeze(minutes(2));
        throw new Error('late');
      },
    };

    const response = await createQueueHandler(settings, backend)(
      createSqsEvent(createRecord('A1')),
      createContext(base),
    );

    expect(response).toEqual(failedResponse);
    expect(base.hidden).toEqual([]);
    expect(base.telemetry).toMatchObject([
      { kind: 'message-failed', failure: { code: 'timed-out' } },
    ]);
  });

  it.each([
    ['claim', 1, { status: 'queued', version: 1 }],
    ['progress note', 2, { status: 'running', version: 2 }],
    ['completion', 3, { status: 'running', version: 2, progress: { percent: 1 } }],
  ])('does not send a %s that was frozen inside the store', async (_, frozenCommit, leftover) => {
    const { base, backend, freeze } = createFreezableBackend();
    const job = countJob(async (attempt) => {
      await attempt.progress({ percent: 1 });
    });
    const [record] = await submitJobMessages(base, job, 'A1');
    let commits = 0;
    const store = Object.assign(Object.create(base.store) as Store, {
      commit: (...args: Parameters<Store['commit']>) => {
        commits += 1;
        if (commits === frozenCommit) freeze(minutes(2));
        return base.store.commit(...args);
      },
    });

    const response = await createHandlerOn(job, { ...backend, store })(
      createSqsEvent(record ?? createRecord('A1')),
      createContext(base),
    );

    expect(response).toEqual(failedResponse);
    const { status, version, progress } = base.job('count', 'A1');
    expect({ status, version, progress }).toEqual({ progress: undefined, ...leftover });
  });

  it('sends nothing for an attempt that was frozen past its own timeout', async () => {
    const { base, backend, freeze } = createFreezableBackend();
    let refusal = '';
    const job = countJob(
      async (attempt) => {
        freeze(seconds(30));
        await attempt.writeFile('n', 'x', textMetadata).catch((error: unknown) => {
          refusal = errorCode(error);
        });
      },
      { timeout: seconds(10) },
    );
    const [record] = await submitJobMessages(base, job, 'A1');

    await createHandlerOn(job, backend)(
      createSqsEvent(record ?? createRecord('A1')),
      createContext(base, minutes(10)),
    );

    expect(refusal).toBe('attempt-closed');
    expect(await listKeys(backend)).toEqual([]);
  });
});

describe('an attempt that ends while it uploads the large input of its next job', () => {
  it('stores no object', async () => {
    let onUpload = (): void => {};
    const { base, backend, freeze } = createFreezableBackend((it) => ({
      bucket: Object.assign(Object.create(it.bucket) as Backend['bucket'], {
        create: (...args: Parameters<Backend['bucket']['create']>) => {
          onUpload();
          return it.bucket.create(...args).catch((error: unknown) => {
            refusal = errorCode(error);
            throw error;
          });
        },
      }),
    }));
    onUpload = () => freeze(minutes(2));
    let refusal = '';
    const large = defineJob({
      name: 'large',
      input: v.string(),
      run: async () => {},
    });
    const job = countJob(
      async ({ complete }) =>
        complete({ writes: [{ submit: large, key: 'next', input: 'x'.repeat(20_000) }] }),
      { uses: [large] },
    );
    const [record] = await submitJobMessages(base, job, 'A1');

    await createHandlerOn(job, backend)(
      createSqsEvent(record ?? createRecord('A1')),
      createContext(base),
    );

    expect(refusal).toBe('invocation-over');
    expect(await listKeys(base)).toEqual([]);
  });
});

describe('an invocation that has responded', () => {
  it('does not resend a completion whose response was lost', async () => {
    const backend = createTestBackend();
    const job = countJob(completeWithInput);
    const [record] = await submitJobMessages(backend, job, 'A1');
    const wasScopeOpen: boolean[] = [];
    let resolveEnd = (): void => {};
    const end = new Promise<void>((resolve) => {
      resolveEnd = resolve;
    });
    const store = Object.assign(Object.create(backend.store) as Store, {
      async commit(...[writes, scope]: Parameters<Store['commit']>) {
        const isClaim = wasScopeOpen.length === 0;
        wasScopeOpen.push(scope?.isOpen() ?? true);
        if (isClaim) return backend.store.commit(writes, scope);
        if (scope?.isOpen()) {
          // This ends after the handler has responded, which it does 1.25 seconds before its timeout.
          await backend.clock.sleep(milliseconds(58_850));
          return { kind: 'unconfirmed' as const };
        }
        resolveEnd();
        return backend.store.commit(writes, scope);
      },
    });

    const response = await advanceUntilSettled(
      backend,
      createHandlerOn(job, { ...backend, store })(
        createSqsEvent(record ?? createRecord('A1')),
        createContext(backend),
      ),
    );
    await advanceUntilSettled(backend, end);

    expect(response).toEqual(failedResponse);
    expect(wasScopeOpen).toEqual([true, true, false]);
    expect(backend.job('count', 'A1')).toMatchObject({ status: 'running', version: 2 });
  });

  it('does not finish an upload that the job left running', async () => {
    const backend = createTestBackend();
    let resumeUpload = (): void => {};
    const resumed = new Promise<void>((resolve) => {
      resumeUpload = resolve;
    });
    let leftover: Promise<unknown> = Promise.resolve();
    const job = countJob(async (attempt) => {
      const slow = (async function* () {
        yield* bytes('begun ');
        await resumed;
      })();
      leftover = attempt.writeFile('late', slow, textMetadata).catch(errorCode);
    });
    const [record] = await submitJobMessages(backend, job, 'A1');

    const response = await createHandlerOn(job, backend)(
      createSqsEvent(record ?? createRecord('A1')),
      createContext(backend),
    );
    resumeUpload();

    expect(response).toEqual({ batchItemFailures: [] });
    expect(await leftover).toBe('attempt-closed');
    expect(await listKeys(backend)).toEqual([]);
  });
});

describe('a relay that resumes after its timeout', () => {
  it('publishes and records nothing more, and leaves the job to the timer', async () => {
    const sends: boolean[] = [];
    const { base, backend, freeze } = createFreezableBackend(() => ({
      sender: {
        knows: () => true,
        countMessages: async () => 0,
        async send(_target, entries, scope) {
          sends.push(scope?.isOpen() ?? true);
          freeze(minutes(2));
          return entries.map(() => ({ kind: 'outage' as const, reason: 'no response' }));
        },
      },
    }));
    await createJobs(base).submit(countJob(completeWithInput), { key: 'A1', input: { n: 1 } });
    const Records = base.stream
      .shards()
      .flatMap((shard) => shard.records.splice(0).map(({ record }) => record));

    await relayHandler(backend)({ Records }, createContext(base));

    expect(sends).toEqual([true, false]);
    expect(base.job('count', 'A1')).toMatchObject({ dueKey: expect.stringMatching(/^run#/) });
  });
});

describe('a sweep that resumes after its timeout', () => {
  it('deletes nothing more, and leaves the job to the next sweep', async () => {
    const { base, backend, freeze } = createFreezableBackend((it) => ({
      bucket: Object.assign(Object.create(it.bucket) as Backend['bucket'], {
        list: (prefix: string) => it.bucket.list(prefix),
        async delete(...args: Parameters<Backend['bucket']['delete']>) {
          await it.bucket.delete(...args);
          freeze(minutes(2));
        },
      }),
    }));
    const job = countJob(async (attempt) => {
      await attempt.writeFile('a', 'x', textMetadata);
      await attempt.writeFile('b', 'x', textMetadata);
    });
    const [record] = await submitJobMessages(base, job, 'A1');
    await createHandlerOn(job, base)(
      createSqsEvent(record ?? createRecord('A1')),
      createContext(base),
    );
    await runRelay(base);
    freeze(minutes(30));

    const sweep = sweepHandler(backend)({}, createContext(base));

    await expect(sweep).rejects.toMatchObject({
      code: 'invocation-over',
      action: 'retry-uncounted',
    });
    expect(await listKeys(base)).toHaveLength(1);
    expect(base.job('count', 'A1')).toHaveProperty('mayHaveOrphans');
  });
});
