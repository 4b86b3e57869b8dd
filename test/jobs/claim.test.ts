import { describe, expect, it } from 'vitest';
import { hours } from '../../lib/index.ts';
import { buildClaimWrite, claimJob, decideClaim } from '../../lib/jobs/attempt/claim.ts';
import type { JobRow } from '../../lib/jobs/job-row.ts';
import type { Write } from '../../lib/ports/store.ts';
import { createTestBackend } from '../support/backend.ts';
import { advanceUntilSettled } from '../support/count-job.ts';
import {
  claimRequest,
  nextClaimWrite,
  queuedJob,
  runningJob,
  testTime,
  toRow,
} from '../support/job-rows.ts';

const start = testTime(0);
/** The first moment at which the lease of `runningJob()` has expired by more than the clock skew. */
const expired = testTime(62_001);
const anHourLater = testTime(hours(1) + 1);

const cancelRequested = { cancelRequestedAt: testTime(1) };
const ranAlone = { isolatedGeneration: runningJob().generation };
const crashedOften = runningJob({ ...ranAlone, crashes: 4, firstCrashAt: start });

const getGuards = ({ when }: Write) => when.map(({ guard }) => guard);

describe('the first write of a claim', () => {
  it('claims only a job that is queued for its command, and schedules no sweep', () => {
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

    expect(decideClaim(claimRequest(), response)).toEqual({ kind: 'contended' });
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
    ['outdated', 'a job that runs for a later command', runningJob({ queuedVersion: 4 })],
    ['newer-code', 'a job that newer code began', queuedJob({ codeVersion: 2 })],
    ['already-ended', 'a job that succeeded', queuedJob({ status: 'succeeded' })],
    ['already-ended', 'a failed job', queuedJob({ status: 'failed' })],
    ['already-ended', 'a cancelled job', queuedJob({ status: 'cancelled' })],
    [
      'ended-by-claim',
      'that it cancelled the job',
      queuedJob({ status: 'cancelled', attemptId: 'B' }),
    ],
    ['ended-by-claim', 'that it failed the job', queuedJob({ status: 'failed', attemptId: 'B' })],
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

  it.each([
    {
      title: 'takes over from a crashed worker',
      job: runningJob(),
      now: expired,
      status: 'running',
    },
    {
      title: 'cancels a crashed job on request',
      job: runningJob(cancelRequested),
      now: expired,
      status: 'cancelled',
    },
    {
      title: 'fails a job after an hour of crashes',
      job: crashedOften,
      now: anHourLater,
      status: 'failed',
    },
    {
      title: 'takes over within an hour of crashes',
      job: crashedOften,
      now: testTime(hours(1)),
      status: 'running',
    },
  ])('$title', ({ job, now, status }) => {
    const write = nextClaimWrite(claimRequest(now), job);

    expect(write).toHaveProperty('set.status', status);
    expect(getGuards(write)).toEqual(['incarnation', 'version', 'lease', 'crashes', 'schema']);
  });

  it.each<[string, JobRow]>([
    ['takes over', runningJob()],
    ['fails a job', crashedOften],
    ['cancels a job', runningJob(cancelRequested)],
  ])('cleans up after the crashed attempt when it %s', (_, job) => {
    const write = nextClaimWrite(claimRequest(anHourLater), job);

    expect(write).toMatchObject({ set: { mayHaveOrphans: true }, add: { generation: 1 } });
    expect(write).toHaveProperty('remove', expect.arrayContaining(['progress', 'sweptAt']));
  });

  it.each([
    [2, 'running'],
    [3, 'failed'],
  ])('leaves a job with maxCrashes 3 after crash number %i as %s', (crash, status) => {
    const job = runningJob({ ...ranAlone, crashes: crash - 1, firstCrashAt: start });

    expect(nextClaimWrite(claimRequest(anHourLater, { maxCrashes: 3 }), job)).toHaveProperty(
      'set.status',
      status,
    );
  });

  it('counts each crash and keeps the time of the first', () => {
    const request = claimRequest(expired);

    const first = nextClaimWrite(request, runningJob());
    const second = nextClaimWrite(
      request,
      runningJob({ ...ranAlone, crashes: 1, firstCrashAt: testTime(7) }),
    );

    expect(first).toMatchObject({ set: { crashes: 1, firstCrashAt: expired } });
    expect(second).toMatchObject({ set: { crashes: 2, firstCrashAt: testTime(7) } });
  });

  it('counts no further crash of a job that shared its process, and takes it over only alone', () => {
    const row = runningJob({ crashes: 4, firstCrashAt: start });

    expect(nextClaimWrite(claimRequest(anHourLater), row)).toMatchObject({
      set: { status: 'running', crashes: 4, isolatedGeneration: row.generation + 1 },
    });
    const shared = claimRequest(anHourLater, { isAlone: false });
    expect(decideClaim(shared, { kind: 'refused', row: toRow(row) })).toEqual({ kind: 'suspect' });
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

    expect(nextClaimWrite(claimRequest(expired), job)).toHaveProperty('set.attempts', [
      ...attempts.slice(1),
      { generation: 11, startedAt: start, endedAt: expired, worker: 'last', code: 'crashed' },
    ]);
  });

  it('fails a job that crashed too often and adds its event in the same write', () => {
    expect(nextClaimWrite(claimRequest(anHourLater), crashedOften)).toMatchObject({
      set: {
        status: 'failed',
        needsRelay: true,
        failure: {
          code: 'crashed-too-often',
          message: '5 workers crashed or timed out while running this job (limit: 5)',
          facts: { crashes: 5, limit: 5 },
        },
      },
      append: { events: [{ name: 'failed', seq: 1 }] },
      add: { generation: 1, version: 1 },
    });
  });

  it('gives up after eight tries if the row changes before each of them', async () => {
    const backend = createTestBackend();
    let tries = 0;
    backend.store.commit = async () => {
      tries += 1;
      return {
        kind: 'refused',
        index: 0,
        row: toRow(runningJob({ generation: tries, version: tries + 1 })),
      };
    };

    const result = await claimJob(backend, claimRequest(expired), { isOpen: () => true });

    expect(result).toEqual({ kind: 'contended' });
    expect(tries).toBe(8);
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
