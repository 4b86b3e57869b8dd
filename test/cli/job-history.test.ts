import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import {
  buildTimeline,
  getAttemptStart,
  type JobHistory,
  readJobHistory,
} from '../../lib/cli/job-history.ts';
import { describeEntry, formatHistory } from '../../lib/cli/jobs-show.ts';
import { defineJob, minutes, seconds } from '../../lib/index.ts';
import { createJobId, type JobRow } from '../../lib/jobs/job-row.ts';
import { type LocalEnvironment, startLocal } from '../../lib/local/index.ts';
import { countJob } from '../support/count-job.ts';
import { queuedJob, runningJob, testTime } from '../support/job-rows.ts';

const firstAttempt = '01K5PB2QC0000000000000000A';
const secondAttempt = '01K5PB2QC1000000000000000B';

function createEvent(sequence: number, generation = 0, time = testTime(0)) {
  return { id: `e${sequence}`, type: 'export.failed', sequence, version: 3, generation, time };
}

async function show({ backend, clock }: LocalEnvironment, name: string, key: string) {
  const history = await readJobHistory(backend, createJobId(name, key));
  return formatHistory(history, clock.now(), false).join('\n');
}

function formatTimeline(job: JobRow, traces: Partial<JobHistory> = {}): string[] {
  const history = {
    job,
    refusedWrites: [],
    candidates: [],
    failures: [],
    holders: [],
    children: [],
    ...traces,
  };
  return buildTimeline(history).map(
    (entry) => `${entry.kind} ${entry.generation}: ${describeEntry(entry)}`,
  );
}

describe('the timeline of a job', () => {
  it('lists an attempt before an event of the same millisecond', () => {
    const events = [createEvent(1, 1, getAttemptStart(firstAttempt))];

    expect(formatTimeline(runningJob({ attemptId: firstAttempt, events }))).toEqual([
      `attempt 1: ${firstAttempt} started`,
      'event 1: 1: export.failed, not published yet',
    ]);
  });

  it('shows a takeover after a saved step has reset the crashes, but none for a retry', async () => {
    const job = countJob(async ({ input, generation, step, writeFile }) => {
      await writeFile('n.txt', 'n', { contentType: 'text/plain' });
      await step('count', () => input.n);
      if (generation === 2) throw new Error('try again');
      return input;
    });
    await using local = await startLocal({ jobs: [job] });
    local.faults.crash({ at: 'write', when: 'after' });
    await local.jobs.submit(job, { key: 'a', input: { n: 1 } });
    await local.clock.advance(minutes(8));

    const output = await show(local, job.name, 'a');

    expect(output).toContain('crashes 0, interruptions 0');
    expect(output.match(/started|took over/g)).toEqual(['started', 'took over', 'started']);
  });

  it('shows the failure and the stack trace of each attempt', async () => {
    const job = countJob(async function countAgain({ input, generation }) {
      if (generation < 3) throw new Error(`try ${generation}`);
      return input;
    });
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, { key: 'a', input: { n: 1 } });
    await local.runUntilIdle();

    const output = await show(local, job.name, 'a');

    expect(output.match(/attempt-ended +\d +handler-threw/g)).toHaveLength(2);
    expect(output).toMatch(
      /\ngeneration 1 failed .*countAgain.*\ngeneration 2 failed .*countAgain/s,
    );
  });

  it.each([
    ['an attempt', runningJob({ generation: 2, attemptId: secondAttempt }), ` (${secondAttempt})`],
    ['an event', queuedJob({ generation: 2, events: [createEvent(1, 2)] }), ' (export.failed)'],
    ['a change that left no trace', queuedJob(), ''],
  ])('shows a write that was refused because of %s', (_, job, cause) => {
    const write = {
      time: testTime(0),
      action: 'complete',
      reason: 'taken-over',
      attemptId: firstAttempt,
      generation: 1,
      currentGeneration: 2,
    };

    expect(formatTimeline(job, { refusedWrites: [write] })).toContain(
      `refused 1: "complete" of ${firstAttempt}: taken-over by generation 2${cause}`,
    );
  });

  it('shows the last attempt’s own generation after an operator has taken the job from it', () => {
    const start = { startedAt: testTime(0), worker: 'r' };
    const attempts = [{ ...start, generation: 1, endedAt: testTime(1), code: 'taken-over' }];

    expect(
      formatTimeline(queuedJob({ ...start, generation: 2, attemptId: firstAttempt, attempts })),
    ).toEqual([`attempt 1: ${firstAttempt} started in request r`, 'attempt-ended 1: taken-over']);
  });

  it('shows whether each event was published', () => {
    const events = [createEvent(1), createEvent(2)];

    expect(formatTimeline(queuedJob({ events, lastEvent: 2, published: 1 }))).toEqual([
      'event 0: 1: export.failed, published',
      'event 0: 2: export.failed, not published yet',
    ]);
  });

  it('shows a cancellation request and an erasure with their reasons', () => {
    const job = runningJob({
      attemptId: 'none',
      cancelRequestedAt: testTime(1),
      cancelReason: 'late',
      erasedAt: testTime(2),
      eraseReason: 'request 7',
    });

    expect(formatTimeline(job)).toEqual([
      'cancel-requested 1: reason: late',
      'erased 1: reason: request 7',
    ]);
  });
});

describe('a job that waits for other jobs', () => {
  const pay = defineJob({
    name: 'pay',
    input: v.null(),
    group: () => 'ada',
    async run(job) {
      await job.sleep('pause', minutes(1));
    },
  });

  it('is shown with the job that has the turn, and later with how long it waited', async () => {
    await using local = await startLocal({ jobs: [pay] });
    for (const key of ['a', 'b']) await local.jobs.submit(pay, { key, input: null });

    expect(await show(local, 'pay', 'b')).toMatch(
      new RegExp(`waits +for its turn\nheld by +${createJobId('pay', 'a')}\n`),
    );
    await local.clock.advance(seconds(90));
    expect(await show(local, 'pay', 'b')).toMatch(/last waited +6\d s for its turn/);
  });

  it('is shown with the jobs that have the slots of its limit', async () => {
    const limit = { concurrency: 1, rate: { count: 1, per: minutes(1) } };
    const call = defineJob({ name: 'call', input: v.null(), limit, run: async () => {} });
    await using local = await startLocal({ jobs: [call] });
    for (const key of ['a', 'b', 'c']) {
      await local.jobs.submit(call, { key, input: null });
      await local.clock.advance(seconds(5));
    }

    expect(await show(local, 'call', 'b')).toMatch(/waits +for the rate of the limit call, until /);
    expect(await show(local, 'call', 'c')).toMatch(
      new RegExp(`waits +for a slot of the limit call\nheld by +${createJobId('call', 'b')}\n`),
    );
  });

  it('is shown with its children, which name it as their parent', async () => {
    const month = defineJob({
      name: 'month',
      input: v.null(),
      uses: [pay],
      async run(job) {
        await job.all(
          'pay',
          pay,
          ['a', 'b'].map((key) => ({ key, input: null })),
        );
      },
    });
    await using local = await startLocal({ jobs: [month, pay] });
    await local.jobs.submit(month, { key: 'may', input: null });
    await local.clock.advance(seconds(90));

    expect(await show(local, 'month', 'may')).toMatch(
      new RegExp(`for its children.*FIRST OPEN\n2 +1 +0 +1 +${createJobId('pay', 'b')}\n`, 's'),
    );
    expect(await show(local, 'pay', 'b')).toMatch(
      new RegExp(`parent +${createJobId('month', 'may')}`),
    );
  });
});

describe('the start of an attempt', () => {
  it('is read from its ULID', () => {
    expect(getAttemptStart('01ARZ3NDEKTSV4RRFFQ69G5FAV')).toBe(1_469_922_850_259);
    expect(getAttemptStart('7ZZZZZZZZZZZZZZZZZZZZZZZZZ')).toBe(2 ** 48 - 1);
  });

  it.each(['', 'A', '8ZZZZZZZZZZZZZZZZZZZZZZZZZ', '01ARZ3NDEKTSV4RRFFQ69G5FAI'])(
    'is unknown for the invalid id %j',
    (id) => {
      expect(getAttemptStart(id)).toBeUndefined();
    },
  );
});
