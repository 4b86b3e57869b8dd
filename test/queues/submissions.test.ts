import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import { done } from '../../lib/batch/answers.ts';
import { createJobId } from '../../lib/core/stored/job-keys.ts';
import { type Backend, defineJob, type JobRequest } from '../../lib/index.ts';
import { eraseJob } from '../../lib/jobs/maintenance/erase.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';
import { type OwnWrite, own } from '../support/tables.ts';

type Request = JobRequest<number>;

const request = (key: string, fields: Partial<Request> = {}): Request => ({
  key,
  input: 1,
  ...fields,
});

const counterKey = { pk: 'commits', sk: 'row' };
const countCommit = { update: own, key: counterKey, add: { count: 1 } };

describe.each([
  { answer: 'complete', isOrdered: false },
  { answer: 'complete', isOrdered: true },
  { answer: 'done', isOrdered: false },
  { answer: 'done', isOrdered: true },
])('$answer({ writes }) that submits jobs (ordered: $isOrdered)', ({ answer, isOrdered }) => {
  /** Starts a job and a queue handler that both submit a `step` for each request, followed by `ownWrite`. */
  async function start(requests: readonly Request[], ownWrite: OwnWrite = countCommit) {
    const started: string[] = [];
    let runs = 0;
    const step = defineJob({
      name: 'step',
      input: v.number(),
      ...(isOrdered && { group: () => 'all' }),
      async run({ key }) {
        started.push(key);
      },
    });
    function buildWrites() {
      runs += 1;
      return {
        writes: [...requests.map((next) => ({ submit: step, ...next })), ownWrite] as const,
      };
    }
    const plan = defineJob({
      name: 'plan',
      uses: [step, own],
      input: v.number(),
      run: async (job) => job.complete(buildWrites()),
    });
    const createHandler = (backend: Backend) => {
      const handle = async () => done(buildWrites());
      return createQueueHandler({ parse: String, uses: [step, own], handle }, backend);
    };
    const local = await startLocal({
      jobs: [plan, step],
      ...defineQueues({ 'plans.fifo': createHandler }, [own]),
    });
    onTestFinished(async () => local[Symbol.asyncDispose]());

    async function run() {
      if (answer === 'complete') await local.jobs.submit(plan, request('chair'));
      else await local.queue('plans.fifo').send('chair', { group: 'a' });
      await local.runUntilIdle();
      const [failed] = [
        ...local.telemetry('job-failed'),
        ...local.telemetry('message-dead-lettered'),
      ];
      const commits = local.row(own.name, counterKey)?.['count'] ?? 0;
      return {
        runs,
        commits,
        started: isOrdered ? started : started.toSorted(),
        failure: failed?.failure,
      };
    }
    return { local, step, run };
  }

  it.each(['queued', 'ended', 'erased'])(
    'commits the rest if one of them exists and is %s',
    async (state) => {
      const { local, step, run } = await start(['c', 'a', 'd', 'b'].map((key) => request(key)));
      for (const key of ['a', 'b']) await local.jobs.submit(step, request(key));
      if (state !== 'queued') await local.runUntilIdle();
      if (state === 'erased')
        await eraseJob(local.backend, createJobId('step', 'a'), { reason: 'requested' });

      expect(await run()).toEqual({ runs: 1, commits: 1, started: ['a', 'b', 'c', 'd'] });
      expect(local.telemetry('job-message-ignored')).toEqual([]);
    },
  );

  it('starts many jobs, those of a group in the order of the writes', async () => {
    const keys = Array.from({ length: 25 }, (_, i) => `step-${10 + i}`);
    const { run } = await start(keys.map((key) => request(key)));

    expect(await run()).toEqual({ runs: 1, commits: 1, started: keys });
  });

  it('creates one job for a key that it submits twice', async () => {
    const { local, run } = await start(['a', 'b', 'a'].map((key) => request(key)));

    expect(await run()).toEqual({ runs: 1, commits: 1, started: ['a', 'b'] });
    expect(local.telemetry('job-message-ignored')).toEqual([]);
  });

  it('fails at once if a key was used with another input, earlier or in the same writes', async () => {
    const earlier = await start([request('b'), request('a', { input: 2 })]);
    await earlier.local.jobs.submit(earlier.step, request('a'));
    const same = await start([request('a'), request('a', { input: 2 })]);

    const failure = { code: 'job-key-conflict' };
    expect(await earlier.run()).toMatchObject({ runs: 1, commits: 0, started: ['a'], failure });
    expect(await same.run()).toMatchObject({ runs: 1, commits: 0, started: [], failure });
  });

  it.each([true, false])(
    'commits once if a response is lost (a job exists: %s)',
    async (exists) => {
      const { local, step, run } = await start([request('a'), request('b')]);
      if (exists) await local.jobs.submit(step, request('a'));
      await local.runUntilIdle();
      local.faults.loseResponse(answer === 'complete' ? 'complete' : 'commit');

      expect(await run()).toEqual({ runs: 1, commits: 1, started: ['a', 'b'] });
      expect(local.telemetry('response-lost')).toHaveLength(1);
    },
  );

  it('names a refused write by its index in the writes that it was given', async () => {
    const refused: OwnWrite = { ...countCommit, when: 'exists' };
    const { local, step, run } = await start(
      ['a', 'b', 'c'].map((key) => request(key)),
      refused,
    );
    await local.jobs.submit(step, request('a'));

    const failure = { code: 'condition-failed', facts: { index: 3 } };
    expect(await run()).toMatchObject({ commits: 0, started: ['a'], failure });
  });
});
