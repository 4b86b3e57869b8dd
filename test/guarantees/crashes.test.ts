import {
  type Attempt,
  days,
  defineJob,
  hours,
  minutes,
  permanent,
  seconds,
  transient,
} from 'lanekeeper';
import { crashWorker, type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import {
  byCustomer,
  describeJob,
  findSemaphoreRows,
  range,
  request,
  submitEach,
  type Task,
  task,
} from '../support/tasks.ts';

/** Returns the code of jobs of which number 0 kills its process `times` times. `starts` has the number of each that began. */
function createCrashes(times: number) {
  const starts: number[] = [];
  async function run(job: Attempt<Task>): Promise<void> {
    starts.push(job.input.n);
    if (job.input.n === 0 && starts.filter((n) => n === 0).length <= times) await crashWorker();
  }
  return { starts, run };
}

const always = Number.POSITIVE_INFINITY;

/** Returns in the minute after a crash was noticed. From the second on, the job then waits for at least 4 more. */
async function awaitCrash(local: LocalEnvironment, count: number): Promise<void> {
  for (let left = 180; left > 0 && local.telemetry('job-crashed').length < count; left--)
    await local.clock.advance(minutes(1));
  expect(local.telemetry('job-crashed')).toHaveLength(count);
}

describe.each(['lambda', 'container'] as const)('a job whose worker crashes on %s', (runOn) => {
  it('keeps its group lock, but leaves its slot to another group', async () => {
    const { starts, run } = createCrashes(2);
    const limit = { concurrency: 1 };
    const call = defineJob({ name: 'call', input: task, group: byCustomer, limit, run });
    await using local = await startLocal({ jobs: [call], runOn });
    await submitEach(local, call, 'ada', [0, 1]);
    await awaitCrash(local, 2);

    await submitEach(local, call, 'bob', [2]);
    await local.clock.advance(seconds(1));
    expect(await describeJob(local, call, 'ada-0')).toBe('waiting for retry');
    expect(starts).toEqual([0, 0, 2]);

    await local.runUntilIdle();
    expect(starts).toEqual([0, 0, 2, 0, 1]);
    expect(await findSemaphoreRows(local)).toEqual([]);
  });

  it('shows operators the crash, and not the error of an earlier attempt', async () => {
    const call = defineJob({
      name: 'call',
      input: task,
      run: (job) => (job.generation === 1 ? Promise.reject(new Error('broken')) : crashWorker()),
    });
    await using local = await startLocal({ jobs: [call], runOn });
    const { id } = await local.jobs.submit(call, request('ada', 0));

    await awaitCrash(local, 2);

    expect(local.row('jobs', { pk: `job#${id}`, sk: 'job' })).toMatchObject({
      reason: 'retry',
      failure: { code: 'crashed' },
    });
  });

  it('starts again under its rate', async () => {
    const { starts, run } = createCrashes(1);
    const limit = { rate: { count: 1, per: minutes(10) } };
    const call = defineJob({ name: 'call', input: task, limit, run });
    await using local = await startLocal({ jobs: [call], runOn });

    await submitEach(local, call, 'ada', [0, 1]);
    await local.runUntilIdle();

    const times = local.telemetry('job-claimed').map(({ at }) => at);
    expect(starts.toSorted()).toEqual([0, 0, 1]);
    expect(times.slice(1).map((time, n) => time - Number(times[n]) >= minutes(10))).toEqual([
      true,
      true,
    ]);
  });

  it('is cancelled, and frees its group, if that was requested before anybody noticed the crash', async () => {
    const { starts, run } = createCrashes(always);
    const call = defineJob({ name: 'call', input: task, group: byCustomer, run });
    await using local = await startLocal({ jobs: [call], runOn });
    await submitEach(local, call, 'ada', [0, 1]);
    await local.clock.advance(seconds(1));

    await local.jobs.cancel(call, 'ada-0', { reason: 'too large' });
    await local.runUntilIdle();

    expect(starts).toEqual([0, 1]);
    expect(local.events(call)).toMatchObject([
      { type: 'call.cancelled', data: { reason: 'too large' } },
      { type: 'call.succeeded' },
    ]);
  });

  it('blocks its group after five crashes, and gets five more after a retry', async () => {
    const { starts, run } = createCrashes(9);
    const group = { key: byCustomer, onFailure: 'block' } as const;
    const call = defineJob({ name: 'call', input: task, group, run });
    await using local = await startLocal({ jobs: [call], runOn });
    await submitEach(local, call, 'ada', [0, 1]);
    await local.runUntilIdle();
    expect(starts).toEqual(Array(5).fill(0));

    await local.jobs.retry(call, 'ada-0');
    await local.runUntilIdle();

    expect(starts).toEqual([...Array(10).fill(0), 1]);
    expect(local.events(call)).toMatchObject([
      { type: 'call.failed', data: { code: 'crashed-too-often' } },
      { type: 'call.succeeded' },
      { type: 'call.succeeded' },
    ]);
  });

  it('survives any number of crashes if it saves a step between them', async () => {
    const call = defineJob({
      name: 'call',
      input: task,
      async run(job) {
        for (const part of range(job.generation)) await job.step(`part-${part}`, async () => {});
        if (job.generation <= 7) await crashWorker();
      },
    });
    await using local = await startLocal({ jobs: [call], runOn });

    await submitEach(local, call, 'ada', [0]);
    await local.runUntilIdle();

    expect(local.events(call)).toMatchObject([{ type: 'call.succeeded' }]);
  });
});

describe('a job that waits after a crash', () => {
  it('runs at once if it is retried', async () => {
    const call = defineJob({ name: 'call', input: task, run: createCrashes(2).run });
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'ada', [0]);
    await awaitCrash(local, 2);

    await local.jobs.retry(call, 'ada-0');
    await local.clock.advance(seconds(1));

    expect(await describeJob(local, call, 'ada-0')).toBe('succeeded');
  });

  it('ends at once if it is cancelled, and its old message then starts nothing', async () => {
    const { starts, run } = createCrashes(always);
    const call = defineJob({ name: 'call', input: task, run });
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'ada', [0]);
    await awaitCrash(local, 2);

    await local.jobs.cancel(call, 'ada-0');

    expect(await describeJob(local, call, 'ada-0')).toBe('cancelled');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(starts).toEqual([0, 0]);
  });
});

describe('a job that crashes too often', () => {
  it('fails its parent, but none of the other children', async () => {
    const child = defineJob({ name: 'child', input: task, run: createCrashes(always).run });
    const parent = defineJob({
      name: 'parent',
      input: task,
      uses: [child],
      async run(job) {
        await job.all(
          'parts',
          child,
          range(10).map((n) => request('ada', n)),
        );
      },
    });
    await using local = await startLocal({ jobs: [parent, child] });

    await submitEach(local, parent, 'ada', [0]);
    await local.runUntilIdle();

    expect(local.events(child).map(({ type }) => type)).toEqual([
      ...Array(9).fill('child.succeeded'),
      'child.failed',
    ]);
    expect(local.events(parent)).toMatchObject([{ data: { code: 'child-failed' } }]);
  });

  it('leaves no file, and stays failed beyond its retention', async () => {
    const call = defineJob({
      name: 'call',
      input: task,
      retention: days(7),
      async run(job) {
        await job.writeFile('draft', 'x', { contentType: 'text/plain' });
        await crashWorker();
      },
    });
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'ada', [0]);

    await local.clock.advance(days(2));
    expect(await describeJob(local, call, 'ada-0')).toBe('failed');
    for await (const key of local.backend.bucket.list('results/')) expect.fail(`${key} is left`);

    await local.clock.advance(days(7));
    expect(await describeJob(local, call, 'ada-0')).toBe('failed');
  });
});

describe('a job with a timeout of 15 minutes', () => {
  const timeout = minutes(15);

  it('holds up its group for about 16 minutes if it crashes', async () => {
    const { starts, run } = createCrashes(1);
    const call = defineJob({ name: 'call', input: task, timeout, group: byCustomer, run });
    await using local = await startLocal({ jobs: [call] });
    await submitEach(local, call, 'ada', [0, 1]);

    await local.clock.advance(minutes(15));
    expect(starts).toEqual([0]);

    await local.clock.advance(minutes(2));
    expect(starts).toEqual([0, 0, 1]);
  });

  it('lets a job of 1 minute in the same function run once, although that stands still for 5', async () => {
    const { starts, run } = createCrashes(0);
    const shared = { input: task, sharedQueue: 'shared', group: byCustomer, run };
    const long = defineJob({ ...shared, name: 'long', timeout });
    const short = defineJob({ ...shared, name: 'short', timeout: minutes(1) });
    await using local = await startLocal({ jobs: [long, short] });
    const frozen = local.faults.freeze({ at: 'complete', when: 'before' });
    await submitEach(local, short, 'ada', [0, 1]);

    await local.clock.advance(minutes(5));
    expect(starts).toEqual([0]);
    frozen.thaw();
    await local.runUntilIdle();

    expect(starts).toEqual([0, 1]);
    expect(local.telemetry('job-crashed')).toEqual([]);
  });
});

describe('a frozen worker that wakes up between its crash and the next attempt', () => {
  it.each<[string, 'complete' | 'wait', (job: Attempt<Task>) => Promise<unknown>]>([
    ['completes', 'complete', async () => {}],
    ['fails', 'complete', () => Promise.reject(permanent('declined', 'declined'))],
    ['retries', 'wait', () => Promise.reject(transient('busy', 'busy'))],
    ['begins to wait', 'wait', (job) => job.sleep('nap', hours(1))],
  ])('changes nothing, and is told so, if it %s', async (_, at, end) => {
    const call = defineJob({
      name: 'call',
      input: task,
      async run(job) {
        if (job.generation === 1) await end(job);
      },
    });
    await using local = await startLocal({ jobs: [call] });
    const frozen = local.faults.freeze({ at, when: 'before' });
    await submitEach(local, call, 'ada', [0]);
    await local.clock.advance(seconds(1));
    local.faults.outage('job-call', minutes(10));
    await awaitCrash(local, 1);
    const before = await local.jobs.get(call, 'ada-0');

    frozen.thaw();
    await local.clock.advance(seconds(1));

    expect(before).toMatchObject({ status: 'queued' });
    expect(await local.jobs.get(call, 'ada-0')).toEqual(before);
    expect(local.telemetry('write-refused')).toMatchObject([{ generation: 1 }]);
    await local.runUntilIdle();
    expect(local.events(call)).toMatchObject([{ type: 'call.succeeded' }]);
  });
});
