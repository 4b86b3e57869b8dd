import { describe, expect, it } from 'vitest';
import type { StoreWrite } from '../../../lib/core/ports/store.ts';
import { minutes } from '../../../lib/index.ts';
import { buildClaimWrite, claimJob, decideClaim } from '../../../lib/jobs/handler/claim.ts';
import type { JobRow, RunningJob } from '../../../lib/jobs/row/job-row.ts';
import { createTestBackend } from '../../support/backend.ts';
import { advanceUntilSettled } from '../../support/count-job.ts';
import {
  buildCrashWrite,
  claimRequest,
  queuedJob,
  runningJob,
  testTime,
  toRow,
} from '../../support/job-rows.ts';

const start = testTime(0);
/** The first moment at which the lease of `runningJob()` has expired by more than the clock skew. */
const expired = testTime(62_001);

const cancelRequested = { cancelRequestedAt: testTime(1) };
const crashedOften = runningJob({ crashes: 4 });

const getGuards = ({ when }: StoreWrite) => when.map(({ guard }) => guard);

describe('the write of a claim', () => {
  it('claims only a job that is queued for this job message, and schedules no sweep', () => {
    const write = buildClaimWrite(claimRequest());

    expect(getGuards(write)).toEqual([
      'incarnation',
      'queued-version',
      'status',
      'schema',
      'code-version',
    ]);
    expect(write).toMatchObject({
      kind: 'update',
      set: { status: 'running', attemptId: 'B' },
      add: { generation: 1 },
      remove: expect.arrayContaining(['progress', 'needsRelay']),
    });
    expect(write).not.toHaveProperty('set.mayHaveOrphans');
  });

  it('is unconfirmed if DynamoDB accepts it but returns no row', () => {
    expect(decideClaim(claimRequest(), { kind: 'committed' })).toEqual({
      kind: 'unconfirmed',
    });
  });

  it('is tried again later if DynamoDB accepts it but returns a queued job', () => {
    const response = { kind: 'committed', row: toRow(queuedJob()) } as const;

    expect(decideClaim(claimRequest(), response)).toEqual({ kind: 'unconfirmed' });
  });
});

describe('a claim whose write was refused', () => {
  it.each<[string, string, JobRow | undefined]>([
    ['deleted', 'no row', undefined],
    ['deleted', 'another incarnation', queuedJob({ incarnation: '01K00000000000000000000000' })],
    ['newer-schema', 'the row of a newer deployment', queuedJob({ schema: 2 })],
    ['claimed', 'its own attempt running', runningJob({ attemptId: 'B' })],
    ['outdated', 'a waiting job', queuedJob({ status: 'waiting', reason: 'retry' })],
    ['outdated', 'a job that was queued again', queuedJob({ version: 4, queuedVersion: 4 })],
    ['outdated', 'a job that runs for a later job message', runningJob({ queuedVersion: 4 })],
    ['newer-code', 'a job that newer code began', queuedJob({ codeVersion: 2 })],
    ['already-ended', 'a job that succeeded', queuedJob({ status: 'succeeded' })],
    ['already-ended', 'a failed job', queuedJob({ status: 'failed' })],
    ['already-ended', 'a cancelled job', queuedJob({ status: 'cancelled' })],
  ])('has the result %s if it finds %s', (kind, _, job) => {
    const result = decideClaim(claimRequest(), {
      kind: 'refused',
      ...(job && { row: toRow(job) }),
    });

    expect(result.kind).toBe(kind);
  });

  it.each([
    ['is valid', start],
    ['has expired by no more than the clock skew', testTime(62_000)],
  ])('waits for another worker whose lease %s', (_, now) => {
    const result = decideClaim(claimRequest(now), { kind: 'refused', row: toRow(runningJob()) });

    expect(result).toEqual({ kind: 'running-elsewhere', retryAt: testTime(62_000) });
  });

  it('finds that a worker has crashed once its lease has expired by more', () => {
    const result = decideClaim(claimRequest(expired), {
      kind: 'refused',
      row: toRow(runningJob()),
    });

    expect(result).toMatchObject({ kind: 'crashed', job: { attemptId: 'A' } });
  });
});

describe('the write that ends a crashed attempt', () => {
  it.each<[string, RunningJob, string]>([
    ['makes the job wait for a retry', runningJob(), 'waiting'],
    ['does so at the fourth crash too', runningJob({ crashes: 3 }), 'waiting'],
    ['fails the job at the fifth crash', crashedOften, 'failed'],
    ['cancels the job on request', runningJob(cancelRequested), 'cancelled'],
  ])('%s, counts the crash and cleans up after the attempt', (_, job, status) => {
    const write = buildCrashWrite(job, expired);

    expect(getGuards(write)).toEqual(['incarnation', 'version', 'lease', 'crashes', 'schema']);
    expect(write).toMatchObject({ set: { status, mayHaveOrphans: true }, add: { crashes: 1 } });
    expect(write).toHaveProperty(
      'remove',
      expect.arrayContaining(['attemptId', 'progress', 'sweptAt']),
    );
  });

  it.each([
    [1, 0],
    [2, 5],
    [3, 20],
    [4, 45],
  ])('delays the job after crash %i by %i minutes, and up to half more', (crash, delay) => {
    const build = (fraction: number) =>
      buildCrashWrite(runningJob({ crashes: crash - 1 }), expired, fraction);

    expect(build(0)).toHaveProperty('set.wakeAt', expired + minutes(delay));
    expect(build(1)).toHaveProperty('set.wakeAt', expired + minutes(delay * 1.5));
  });

  it('lists the crashed attempt among the last 10', () => {
    const attempts = Array.from({ length: 10 }, (_, index) => ({
      generation: index + 1,
      startedAt: start,
      endedAt: start,
      worker: 'old',
      code: 'busy',
    }));
    const job = runningJob({ generation: 11, startedAt: start, worker: 'last', attempts });

    expect(buildCrashWrite(job, expired)).toHaveProperty('set.attempts', [
      ...attempts.slice(1),
      { generation: 11, startedAt: start, endedAt: expired, worker: 'last', code: 'crashed' },
    ]);
  });

  it('fails a job that crashed too often and adds its event in the same write', () => {
    expect(buildCrashWrite(crashedOften, expired)).toMatchObject({
      set: {
        status: 'failed',
        needsRelay: true,
        failure: {
          code: 'crashed-too-often',
          message: expect.stringMatching(/^5 workers crashed or timed out .* raise memorySize/),
          facts: { crashes: 5, limit: 5 },
        },
      },
      append: { events: [{ name: 'failed', seq: 1 }] },
      add: { version: 1 },
    });
  });
});

describe('a claim whose response is lost', () => {
  const throttled = new Error('throttled');
  const resends = {
    unanswered: async () => ({ kind: 'unconfirmed' as const }),
    throttled: () => Promise.reject(throttled),
  };

  /** The claim is that of attempt B. Without an `owner`, the job's row can't be read. */
  function claim(resend: keyof typeof resends, owner: string | undefined, isOpen = true) {
    const backend = createTestBackend();
    let sends = 0;
    backend.store.commit = () => resends[sends++ === 0 ? 'unanswered' : resend]();
    backend.store.read = async () => {
      if (owner === undefined) throw new Error('the read failed');
      return toRow(runningJob({ attemptId: owner }));
    };
    const claiming = claimJob(backend, claimRequest(), { isOpen: () => isOpen });
    return advanceUntilSettled(
      backend,
      claiming.catch((error: unknown) => error),
    );
  }

  it.each(['unanswered', 'throttled'] as const)(
    'is found in the row if resends are %s',
    async (resend) => {
      expect(await claim(resend, 'B')).toMatchObject({ kind: 'claimed', job: { attemptId: 'B' } });
    },
  );

  it.each([
    ['another worker owns the job', 'A', true],
    ['the row can’t be read', undefined, true],
    ['the invocation has ended', 'B', false],
  ])('stays unconfirmed, or throws the error of its resend, if %s', async (_, owner, isOpen) => {
    expect(await claim('unanswered', owner, isOpen)).toEqual({ kind: 'unconfirmed' });
    expect(await claim('throttled', owner, isOpen)).toBe(throttled);
  });
});
