import { describe, expect, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { addDuration, type Duration, type Instant } from '../../../lib/core/time.ts';
import { type Attempt, createJobs, seconds } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import {
  createContext,
  createSqsEvent,
  createTestBackend,
  type TestBackend,
} from '../../support/backend.ts';
import { advanceUntilSettled, countJob, submitJobMessages } from '../../support/count-job.ts';

/** Runs `work` as a job, and returns the note that its row shows when `work` has ended. */
async function runAndReadNote(
  backend: TestBackend,
  work: (job: Attempt<unknown>) => Promise<unknown>,
) {
  let note: unknown;
  const job = countJob(async (attempt) => {
    await work(attempt);
    note = backend.job('count', 'A1')['progress'];
  });
  const event = createSqsEvent(...(await submitJobMessages(backend, job, 'A1')));
  await advanceUntilSettled(backend, createHandlerOn(job, backend)(event, createContext(backend)));
  expect(backend.job('count', 'A1')).toMatchObject({ status: 'succeeded' });
  return note;
}

describe('progress notes', () => {
  it('are saved once a second, and the last one when its second is over', async () => {
    const backend = createTestBackend();
    const seen: unknown[] = [];

    const note = await runAndReadNote(backend, async (job) => {
      for (const n of [1, 2, 3, 4, 5]) {
        await job.progress(n);
        seen.push(backend.job('count', 'A1')['progress']);
        await backend.clock.sleep(seconds(0.45));
      }
    });

    expect(seen).toEqual([1, 1, 1, 3, 3]);
    expect(note).toBe(5);
  });

  it('are not replaced by an older one that arrives late', async () => {
    const backend = createTestBackend();
    const commit = backend.store.commit.bind(backend.store);

    const note = await runAndReadNote(backend, async (job) => {
      let late: readonly StoreWrite[] = [];
      backend.store.commit = async (writes) => {
        late = writes;
        backend.store.commit = commit;
        return { kind: 'unconfirmed' };
      };
      await job.progress('old');
      await backend.clock.sleep(seconds(3));
      await job.progress('new');
      await commit(late);
    });

    expect(note).toBe('new');
  });

  it('are saved after an outage', async () => {
    const backend = createTestBackend();
    const commit = backend.store.commit.bind(backend.store);

    const note = await runAndReadNote(backend, async (job) => {
      backend.store.commit = () =>
        Promise.reject(Object.assign(new Error('slow down'), { name: 'ThrottlingException' }));
      await job.progress('half');
      await backend.clock.sleep(seconds(10));
      backend.store.commit = commit;
      await backend.clock.sleep(seconds(2));
    });

    expect(note).toBe('half');
  });

  it.each<[string, unknown, string]>([
    ['above 4 KB', 'x'.repeat(5_000), 'progress-too-large'],
    ['NaN', { done: Number.NaN }, 'not-json'],
    ['a bigint', { done: 1n }, 'not-json'],
    ['undefined', undefined, 'not-json'],
  ])('are skipped with one warning if they are %s', async (_, invalid, code) => {
    const backend = createTestBackend();

    const note = await runAndReadNote(backend, async (job) => {
      for (const next of ['valid', invalid, invalid]) await job.progress(next as never);
      await backend.clock.sleep(seconds(2));
    });

    expect(note).toBe('valid');
    expect(backend.telemetry.filter(({ kind }) => kind === 'progress-skipped')).toMatchObject([
      { failure: { code } },
    ]);
  });

  it('leave neither a note nor a timer if the job ends directly after them', async () => {
    const backend = createTestBackend();

    await runAndReadNote(backend, async (job) => {
      await job.progress(1);
      await job.progress(2);
    });

    expect(backend.job('count', 'A1')).not.toHaveProperty('progress');
    expect(backend.clock.next()).toBeUndefined();
  });

  it('do not pile up while a slow write is under way', async () => {
    const backend = createTestBackend();
    const commit = backend.store.commit.bind(backend.store);
    const saved: unknown[] = [];

    await runAndReadNote(backend, async (job) => {
      await job.progress('start');
      await backend.clock.sleep(seconds(2));
      backend.store.commit = async (writes) => {
        await backend.clock.sleep(seconds(4));
        const result = await commit(writes);
        saved.push(backend.job('count', 'A1')['progress']);
        return result;
      };
      // A callback, such as that of an upload, reports its progress without waiting.
      for (const n of [1, 2, 3, 4]) {
        void job.progress(n);
        await backend.clock.sleep(seconds(0.5));
      }
      await backend.clock.sleep(seconds(16));
      backend.store.commit = commit;
    });

    expect(saved).toEqual([1, 4]);
  });

  it('wait for a read of the row that is under way', async () => {
    const backend = createTestBackend();
    const read = backend.store.read.bind(backend.store);
    const steps: string[] = [];

    await runAndReadNote(backend, async (job) => {
      backend.store.read = async (table, key) => {
        await backend.clock.sleep(seconds(4));
        steps.push('read');
        return read(table, key);
      };
      await backend.clock.sleep(seconds(26));
      await job.progress(1);
      steps.push('saved');
    });

    expect(steps).toEqual(['read', 'saved']);
  });
});

describe('a loop that computes and awaits only its progress notes', () => {
  /** `compute` lets time pass while no timer fires. */
  function createBusyBackend() {
    const backend = createTestBackend();
    const readTime = backend.clock.now.bind(backend.clock);
    let busyUntil = readTime();
    backend.clock.now = () => Math.max(readTime(), busyUntil) as Instant;
    const compute = (duration: Duration) => {
      busyUntil = addDuration(backend.clock.now(), duration);
    };
    return { backend, compute };
  }

  it('saves one each second, and no more when the overdue timers fire', async () => {
    const { backend, compute } = createBusyBackend();
    const seen: unknown[] = [];

    const note = await runAndReadNote(backend, async (job) => {
      for (const n of [1, 2, 3, 4, 5, 6]) {
        compute(seconds(0.6));
        await job.progress(n);
        seen.push(backend.job('count', 'A1')['progress']);
      }
      // `clock.sleep` doesn't count the time spent computing, so it would end before the overdue timers fire.
      const shortlyAfterLoop = addDuration(backend.clock.now(), seconds(0.1));
      await new Promise<void>((resolve) => void backend.clock.alarm(shortlyAfterLoop, resolve));
    });

    expect(seen).toEqual([1, 1, 3, 3, 5, 5]);
    expect(note).toBe(5);
  });

  it('seldom waits for a table that does not answer', async () => {
    const { backend, compute } = createBusyBackend();
    const commit = backend.store.commit.bind(backend.store);
    let writes = 0;

    await runAndReadNote(backend, async (job) => {
      backend.store.commit = async () => {
        writes++;
        compute(seconds(1));
        return { kind: 'unconfirmed' };
      };
      for (let n = 0; n < 15; n++) {
        compute(seconds(1));
        await job.progress(n);
      }
      backend.store.commit = commit;
    });

    expect(writes).toBe(2);
  });

  it('saves the next note after 10 seconds, however long another job has delayed the last one', async () => {
    const { backend, compute } = createBusyBackend();
    const commit = backend.store.commit.bind(backend.store);
    const seen: unknown[] = [];

    await runAndReadNote(backend, async (job) => {
      backend.store.commit = (writes) => {
        compute(seconds(8)); // The other job computes while this one waits for its write.
        return commit(writes);
      };
      await job.progress(0);
      backend.store.commit = commit;
      for (const secondsOfWork of [3.5, 7, 10.5]) {
        compute(seconds(3.5));
        await job.progress(secondsOfWork);
        seen.push(backend.job('count', 'A1')['progress']);
      }
    });

    expect(seen).toEqual([0, 0, 10.5]);
  });

  it('hears of a cancel with the next note that is saved', async () => {
    const { backend, compute } = createBusyBackend();
    let reason: unknown;
    const job = countJob(async (attempt) => {
      await attempt.progress(1);
      await createJobs(backend).cancel(job, 'A1');
      compute(seconds(2));
      await attempt.progress(2);
      reason = attempt.signal.reason;
    });
    const event = createSqsEvent(...(await submitJobMessages(backend, job, 'A1')));

    await advanceUntilSettled(
      backend,
      createHandlerOn(job, backend)(event, createContext(backend)),
    );

    expect(reason).toMatchObject({ code: 'cancelled' });
  });
});
