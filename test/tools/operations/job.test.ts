import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, hours, minutes, permanent, seconds } from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { readJobData } from '../../../lib/tools/operations/jobs/data.ts';
import { readJob } from '../../../lib/tools/operations/jobs/details.ts';
import { readJobs } from '../../../lib/tools/operations/jobs/list.ts';
import type { JobDetails } from '../../../lib/tools/operations/jobs/views.ts';
import {
  denyReads,
  payout,
  requireValue,
  secret,
  startProject,
  toWords,
  transfer,
} from './project.ts';

const outline = ({ waterfall }: JobDetails) =>
  waterfall.flatMap((span) =>
    [span, ...span.parts].map(
      ({ name, note, state }, i) => `${i > 0 ? '  ' : ''}${name} (${note}): ${state}`,
    ),
  );

describe('the sentence on a job', () => {
  it.each([
    [
      'retry',
      'The job waits for a retry, after "bank-busy" in the step "pay". If you do nothing, it runs again in 9 min, at <time>.',
    ],
    [
      'sleep',
      'The job waits for the end of the sleep "cool-off". If you do nothing, it continues in 2 h, at <time>.',
    ],
    [
      'confirm',
      'The job waits for the notification "confirmation". If you do nothing, the wait times out in 47 h, at <time>.',
    ],
    [
      'work',
      'The job has been running for 4 s, in attempt 1. If you do nothing, it runs until it finishes or times out.',
    ],
    [
      'fail',
      'The job has failed with "iban-rejected" in the step "pay". If you do nothing, its group stays blocked.',
    ],
  ] as const)(
    'says what a job with the plan %s does, and the job behind it says so too',
    async (plan, sentence) => {
      const { submit, read } = startProject();
      await submit('first', plan);
      await submit('second');

      expect(toWords((await read('first')).sentence)).toBe(
        `${sentence} It is the first job of the group ada, with 1 job behind it.`,
      );
      expect(toWords((await read('second')).sentence)).toContain(
        `The job waits in the group ada, behind payout first, which ${sentence.slice('The job '.length, sentence.indexOf('. If'))}.`,
      );
    },
  );

  it('advises to retry a failed job, or to cancel it before its work is undone', async () => {
    const { submit, read } = startProject();
    await submit('a', 'fail');

    expect((await read('a')).advice.map(toWords)).toEqual([
      'To let the job continue, fix the cause and retry it. The retry skips the steps that the job has saved.',
      'To give up on the job, cancel it before anybody undoes its work. Otherwise somebody may still retry the job, which would then continue as if nothing had been undone.',
    ]);
  });

  it('names the child that a parent waits for, and the job that has the slot which the child needs', async () => {
    const { submit, read } = startProject();
    await submit('slow', 'work', { job: transfer, seller: 'bob' });
    const id = await submit('a', 'delegate');

    expect(toWords((await read('a')).sentence)).toMatch(
      /^The job waits for its child transfer of-a\. /,
    );
    const child = await read('of-a', transfer);
    expect(toWords(child.sentence)).toMatch(
      /^The job waits for a slot of the limit bank, whose slot is taken by transfer slow\. /,
    );
    expect(child.parent).toBe(id);
  });

  it('says that a job behind a failed one never starts by itself', async () => {
    const { submit, read } = startProject();
    await submit('first', 'fail');
    await submit('second');

    expect(toWords((await read('second')).sentence)).toContain(
      'The group is blocked until you retry or cancel that job.',
    );
  });

  it('says that a job which has asked for its retry has no error', async () => {
    const poll = defineJob({
      name: 'poll',
      input: v.null(),
      run: async (job) => job.retryLater({ after: minutes(10) }),
    });
    const { local, read, settle } = startProject({ jobs: [poll] });
    await local.jobs.submit(poll, { key: 'a', input: null });
    await settle();

    const { sentence, job } = await read('a', poll);
    expect(toWords(sentence)).toContain(
      'a retry, without an error, for example because it has called "job.retryLater".',
    );
    expect(toWords(job.activity)).toMatch(/^Retries in \d+ min, without an error$/);
  });

  it('says that a failed parent needs its children first', async () => {
    const child = defineJob({
      name: 'child',
      input: v.null(),
      run: (): Promise<void> => Promise.reject(permanent('closed', 'the account is closed')),
    });
    const parent = defineJob({
      name: 'parent',
      input: v.null(),
      uses: [child],
      run: (job) => job.call('pay', child, { input: null }),
    });
    const { local, read, settle } = startProject({ jobs: [parent, child] });
    await local.jobs.submit(parent, { key: 'a', input: null });
    await settle();

    const { sentence, advice } = await read('a', parent);
    expect(toWords(sentence)).toContain('it stays failed.');
    expect(toWords(advice[0])).toBe(
      'Retry the failed children first, and retry this job once they have succeeded.',
    );
    expect(advice.map(toWords).join()).toContain('A retry skips the saved steps of a job');
  });

  it('says where the attempt before the running one ran out of time', async () => {
    const call = defineJob({
      name: 'call',
      input: v.null(),
      timeout: seconds(20),
      run: ({ step, signal }): Promise<void> =>
        step('hang', async () => {
          await local.clock.sleep(hours(1), signal);
          signal.throwIfAborted();
        }),
    });
    const { local, read } = startProject({ jobs: [call] });
    await local.jobs.submit(call, { key: 'a', input: null });
    await local.clock.advance(seconds(30));
    while (local.telemetry('job-claimed').length < 2) await local.clock.advance(seconds(1));

    expect(toWords((await read('a', call)).sentence)).toContain(
      'in attempt 2, after "timed-out" in the step "hang".',
    );
  });

  it('says when a job starts that waits for its rate, or for its start', async () => {
    const limit = { key: () => 'ada', rate: { count: 1, per: hours(1) } };
    const call = defineJob({ name: 'call', input: v.null(), limit, run: async () => {} });
    const { local, read, settle } = startProject({ jobs: [call] });
    for (const key of ['a', 'b']) {
      await local.jobs.submit(call, { key, input: null });
      await settle();
    }
    await local.jobs.submit(call, {
      key: 'c',
      input: null,
      startAt: new Date(local.clock.now() + hours(5)),
    });

    expect(toWords((await read('b', call)).sentence)).toBe(
      'The job waits for the rate limit call for ada. If you do nothing, it starts in 59 min, at <time>.',
    );
    expect(toWords((await read('c', call)).sentence)).toBe(
      'The job waits for its start time. If you do nothing, it starts in 5 h, at <time>.',
    );
  });

  it('points to the queue if no worker takes a job, and to the timer if a wait is overdue', async () => {
    const { local, submit, read } = startProject();
    await submit('retrying', 'retry');
    local.faults.outage('lambda', hours(1));
    local.faults.outage('timer', hours(1));
    await submit('queued', 'succeed', { seller: 'bob' });
    await local.clock.advance(minutes(13));

    expect(toWords((await read('queued')).sentence)).toContain(
      'No worker has taken it for 13 min. Check whether its queue is paused',
    );
    expect(toWords((await read('retrying')).sentence)).toContain(
      'It should have continued 3 min ago, so check that the timer runs.',
    );
    expect(toWords((await read('retrying')).job.activity)).toMatch(/^Retries 3 min late, after/);
  });

  it('says that nothing runs a job whose name was removed from the config', async () => {
    const { source, submit } = startProject();
    const id = await submit('a', 'sleep');
    const catalog = {
      ...source.catalog,
      jobs: source.catalog.jobs.filter(({ name }) => name !== 'payout'),
    };

    const { sentence, offers } = await readJob({ ...source, catalog }, id);

    expect(toWords(sentence)).toContain(
      "Your config doesn't define the job payout, so no worker can run it.",
    );
    const { items } = await readJobs({ ...source, catalog }, { name: 'payout' });
    expect(toWords(items[0]?.activity)).toContain('no worker can run it');
    expect(offers.map(({ label }) => label)).toEqual(['Cancel']);
  });

  it('offers no retry of a failed job that the config no longer has, because nothing would run it', async () => {
    const { source, submit } = startProject();
    const id = await submit('a', 'fail');
    const catalog = { ...source.catalog, jobs: source.catalog.jobs.slice(1) };

    const { offers } = await readJob({ ...source, catalog }, id);

    expect(offers.map(({ label }) => label)).toEqual(['Cancel']);
  });

  it('says that a waiting list could not be read, and not that it is empty', async () => {
    const { source, submit } = startProject();
    const ids = [await submit('first', 'sleep'), await submit('second')];

    for (const id of ids) {
      const { sentence, refusedWrites } = await readJob(denyReads(source, /^(group|history)#/), id);
      expect(toWords(sentence)).toContain('whose other jobs could not be read (access denied)');
      expect(refusedWrites).toEqual({ kind: 'failed', reason: 'access denied' });
    }
  });
});

describe('the waterfall of a job', () => {
  it('has each attempt under its step, with its stack trace, after two failures and a crash', async () => {
    const job = defineJob({
      name: 'upload',
      input: v.null(),
      timeout: seconds(10),
      async run({ step, generation }) {
        await step('list', () => [1, 2]);
        await step('send', async function sendFile() {
          if (generation < 3) throw new Error(`try ${generation}`);
          return 'sent';
        });
      },
    });
    const { local, source, read } = startProject({ jobs: [job] });
    const frozen = local.faults.freeze({ at: 'save', when: 'before', nth: 2 });
    const { id } = await local.jobs.submit(job, { key: 'a', input: null });
    await local.clock.advance(minutes(8));
    frozen.thaw();
    await local.runUntilIdle();

    const details = await read('a', job);
    const spans = requireValue((await readJobData(source, id)).spans);

    expect(outline(details)).toEqual([
      'list (step): done',
      'send (step): done',
      '  Attempt 1 (Error): failed',
      '  Attempt 2 (Error): failed',
      '  Attempt 3 (worker stopped): stopped',
      '  Attempt 4 (succeeded): done',
    ]);
    expect(details.changes.map(({ title }) => title)).toEqual([
      'Submitted',
      'Worker crashed',
      'Event',
    ]);
    expect(requireValue(details.refusedWrites).map(({ detail }) => detail)).toEqual([
      'Attempt 3 tried "step" after it had lost the job',
    ]);
    expect(spans).toMatchObject({
      'step#list': { value: [1, 2] },
      'step#send': { value: 'sent' },
      'attempt#1': {
        failure: { message: expect.stringContaining('try 1') },
        stack: expect.stringContaining('sendFile'),
      },
      'attempt#2': { failure: { message: expect.stringContaining('try 2') } },
    });
  });

  it('shows the wait for earlier jobs of its group, and the next attempt under the step that keeps failing', async () => {
    const { local, submit, read, settle } = startProject();
    await submit('first', 'confirm');
    await submit('second', 'retry');
    await local.jobs.cancel(payout, 'first');
    await settle();

    expect(outline(await read('first'))).toEqual([
      'reserve (step): done',
      'confirmation (notification, still open when the job finished): stopped',
    ]);
    expect(outline(await read('second'))).toEqual([
      'Earlier jobs of its group (): done',
      'reserve (step): done',
      'pay (step): open',
      '  Attempt 1 (bank-busy): failed',
      '  Wait for a retry (in 9 min): open',
    ]);
  });

  it('does not blame a later failure on a step whose error the job has caught', async () => {
    const job = defineJob({
      name: 'refund',
      input: v.null(),
      async run({ step }) {
        await step('charge', () => Promise.reject(permanent('declined', 'no'))).catch(() => {});
        await step('undo', () => {});
        throw permanent('gave-up', 'no');
      },
    });
    const { local, read, settle } = startProject({ jobs: [job] });
    await local.jobs.submit(job, { key: 'a', input: null });
    await settle();

    const details = await read('a', job);

    expect(toWords(details.job.activity)).toBe('"gave-up"');
    expect(outline(details)).toContain('charge (step): failed');
  });

  it('has one row for the children of a step, which are counted with the failed ones first', async () => {
    const month = defineJob({
      name: 'month',
      input: v.null(),
      uses: [transfer],
      async run(job) {
        const plans = ['succeed', 'confirm', 'fail'] as const;
        await job.all(
          'statements',
          transfer,
          plans.map((plan) => ({ input: { seller: plan, plan, iban: '' } })),
        );
      },
    });
    const { local, read, settle } = startProject({ jobs: [month, transfer] });
    await local.jobs.submit(month, { key: 'may', input: null });
    await settle();

    const details = await read('may', month);

    expect(toWords(details.sentence)).toMatch(
      /^The job waits for its 3 children, of which transfer #2 of month has not finished\./,
    );
    expect(outline(details)).toEqual(['statements (3 children): open']);
    expect(details.children).toMatchObject([
      { name: 'statements', spanId: details.waterfall[0]?.id, count: 3 },
    ]);
    expect(requireValue(details.children[0]?.progress)).toMatchObject({
      succeeded: 1,
      failed: 1,
      open: 1,
      examples: [{ error: 'bank-refused' }, { reason: 'notification' }, { status: 'succeeded' }],
    });
  });
});

describe('a job without its data', () => {
  it('is shown after it was erased, without the names of its steps and without buttons', async () => {
    const { local, source, submit, read } = startProject();
    const id = await submit('a', 'fail');
    await local.jobs.cancel(payout, 'a');
    await local.runUntilIdle();
    await eraseJob(local.backend, id, { reason: 'request 7' });

    const [details, data] = [await read('a'), await readJobData(source, id)];

    expect(toWords(details.sentence)).toBe(
      'The job was cancelled, and its data was erased 0 s ago.',
    );
    expect([outline(details), details.offers]).toEqual([['Attempt 1 (iban-rejected): failed'], []]);
    expect(data).toMatchObject({ input: undefined, reasons: { erase: 'request 7' } });
    expect(JSON.stringify(data)).not.toContain(secret);
  });

  it('is explained if it is missing or malformed, also to the job behind it', async () => {
    const { source, store, submit, read } = startProject();
    const id = await submit('first', 'sleep');
    await submit('second');
    await store.commit([
      { table: 'jobs', key: jobRowKey(id), when: [], kind: 'update', set: { events: null } },
    ]);

    await expect(readJob(source, createJobId('payout', 'none'))).rejects.toMatchObject({
      code: 'job-missing',
    });
    await expect(read('first')).rejects.toMatchObject({ code: 'row-malformed' });
    expect(toWords((await read('second')).sentence)).toContain(
      'could not be read (row-malformed: ',
    );
  });
});
