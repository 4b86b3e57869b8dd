import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { summarizeJob } from '../../lib/console/job-model.ts';
import { formatClockTime, formatDuration } from '../../lib/console/page/format.ts';
import { layOutTimeline } from '../../lib/console/page/timeline-layout.ts';
import type { AttemptModel, JobModel } from '../../lib/console/view-model.ts';
import { createJobs, defineJob } from '../../lib/index.ts';
import type { JobRow } from '../../lib/jobs/job-row.ts';
import { timerHandler } from '../../lib/timer/timer-handler.ts';
import { createContext, createTestBackend } from '../support/backend.ts';
import { testTime } from '../support/job-rows.ts';

function createJob(status: JobModel['status'], attempts: Partial<AttemptModel>[]): JobModel {
  const defaults = { label: 'worker A', startedAt: 0, freezes: [], candidates: [] };
  return {
    jobName: 'export',
    jobKey: 'a',
    groupId: 'g',
    status,
    generation: attempts.length,
    version: 3,
    incarnation: 'i',
    submittedAt: 0,
    changedAt: 0,
    lastEvent: 1,
    records: [],
    neededKeys: [],
    attempts: attempts.map((fields, index) => ({ ...defaults, generation: index + 1, ...fields })),
  };
}

describe("a job's timeline", () => {
  it('tells a wait from time in the queue, and has few ticks after a year', () => {
    const year = 365 * 86_400_000;
    const job = createJob('running', [{ startedAt: 1_000, endedAt: 3_000 }, { startedAt: year }]);
    const wait = { kind: 'wait', name: 'w', state: 'ended', time: 2_000, endTime: year } as const;

    const { owners, ticks } = layOutTimeline({ ...job, records: [wait] }, year + 1_000);

    expect(owners.map(({ owner }) => owner)).toEqual(['queued', 1, 'waiting', 2]);
    expect(ticks).toHaveLength(7);
  });

  it('shows the time before startAt as waiting, also after the job has started', async () => {
    const later = defineJob({
      name: 'count',
      input: z.null(),
      run: async () => {},
    });
    const backend = createTestBackend();
    await createJobs(backend).submit(later, {
      key: 'a',
      input: null,
      startAt: new Date(testTime(60_000)),
    });
    backend.clock.step(testTime(60_000));
    await timerHandler(backend)({}, createContext(backend));
    const row = backend.job('count', 'a') as unknown as JobRow;
    const { status, attempts } = createJob('running', [{ startedAt: testTime(70_000) }]);
    const job = { ...summarizeJob(row), status, attempts };

    expect(layOutTimeline(job, testTime(100_000)).owners).toEqual([
      { left: 0, width: 60, owner: 'waiting' },
      { left: 60, width: 10, owner: 'queued' },
      { left: 70, width: 30, owner: 1 },
    ]);
  });

  it('shows one owner at a time, even while a superseded attempt is still running', () => {
    const job = createJob('succeeded', [
      {
        startedAt: 10_000,
        freezes: [{ frozenAt: 20_000, thawedAt: 100_000 }],
        leaseUntil: 30_000,
        supersededAt: 60_000,
        endedAt: 100_000,
        outcome: 'refused',
      },
      { startedAt: 60_000, endedAt: 80_000, outcome: 'succeeded' },
    ]);

    const { owners, bars } = layOutTimeline(job, 500_000);

    expect(owners).toEqual([
      { left: 0, width: 10, owner: 'queued' },
      { left: 10, width: 50, owner: 1 },
      { left: 60, width: 20, owner: 2 },
      { left: 80, width: 20, owner: 'ended' },
    ]);
    expect(bars[0]).toMatchObject({ leaseMark: 30, supersededMark: 60, endMark: 100 });
    expect(bars[0]?.segments).toEqual([
      { left: 10, width: 50, kind: 'owner' },
      { left: 60, width: 40, kind: 'superseded' },
      { left: 20, width: 80, kind: 'frozen' },
    ]);
    expect(bars[1]?.segments).toEqual([{ left: 60, width: 20, kind: 'owner' }]);
  });

  it('spans 10 seconds for a job that has just started', () => {
    const { range, bars } = layOutTimeline(createJob('running', [{ startedAt: 0 }]), 2_000);

    expect([range.end, bars[0]?.endMark]).toEqual([10_000, 20]);
  });

  it('stops at the end of a finished job', () => {
    const job = createJob('succeeded', [{ endedAt: 2_000, outcome: 'succeeded' }]);
    const { range, bars } = layOutTimeline(job, 9_000);

    expect([range.end, bars[0]?.endMark]).toEqual([2_000, 100]);
  });

  it('stops an attempt without a known end at the takeover', () => {
    const job = createJob('running', [{ supersededAt: 5_000 }, { startedAt: 5_000 }]);

    expect(layOutTimeline(job, 10_000).bars.map(({ endMark }) => endMark)).toEqual([50, 100]);
  });
});

describe('times on the page', () => {
  it.each([
    [400, '0.4 s'],
    [2_000, '2 s'],
    [43_400, '43 s'],
    [125_000, '2 min 5 s'],
    [12_000_000, '3 h 20 min'],
    [180_000_000, '2 d 2 h'],
  ])('formats %i ms as %s', (milliseconds, text) => {
    expect(formatDuration(milliseconds)).toBe(text);
  });

  it('shows the time since the start, or the time of day if there is no start', () => {
    expect(formatClockTime(7_905, 5)).toBe('0:07');
    expect(formatClockTime(3_723_005, 5)).toBe('1:02:03');
    expect(formatClockTime(0)).toMatch(/^\d\d:\d\d:\d\d$/);
  });
});
