import { setTimeout as realSleep } from 'node:timers/promises';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { type Backend, defineJob, defineQueue, hours, minutes, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createLargeInput, fullPathJob } from '../support/full-path-job.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';

const loopJob = defineJob({
  name: 'loop',
  input: v.object({}),
  run: async ({ retryLater }) => retryLater({ after: minutes(10) }),
});

const slowJob = defineJob({
  name: 'slow',
  input: v.object({ real: v.number() }),
  async run(job) {
    await realSleep(job.input.real);
    return {};
  },
});

const failingHandler = (backend: Backend) =>
  createQueueHandler(
    {
      parse: (text) => text,
      async handle() {
        throw new Error('no');
      },
    },
    backend,
  );

const succeedingHandler = (backend: Backend) =>
  createQueueHandler({ parse: (text) => text, handle: async () => {} }, backend);

describe('runUntilIdle', () => {
  it('returns at once, without advancing the clock, if there is no work', async () => {
    await using local = await startLocal({ jobs: [fullPathJob] });
    const start = local.clock.now();

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(local.clock.now()).toBe(start);
  });

  it('waits for jobs, their events and the sweep of their orphans', async () => {
    await using local = await startLocal({ jobs: [fullPathJob] });
    for (const outcome of ['complete', 'fail', 'retry-later'] as const)
      await local.jobs.submit(fullPathJob, { key: outcome, input: createLargeInput(outcome) });

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(local.events(fullPathJob)).toHaveLength(3);
    expect(local.telemetry('leftover-files-deleted')).not.toEqual([]);
  });

  it('reports a job that never ends, with its status', async () => {
    await using local = await startLocal({ jobs: [loopJob] });
    const start = local.clock.now();
    await local.jobs.submit(loopJob, { key: 'a', input: {} });

    const result = await local.runUntilIdle({ timeout: minutes(55) });

    const view = await local.jobs.get(loopJob, 'a');
    expect(result).toEqual({
      kind: 'timed-out',
      waiting: [`job ${view?.id} still has the status "waiting" (reason: retry)`],
    });
    expect(local.clock.now() - start).toBe(minutes(55));
  });

  it('reports a message that is still being retried at the timeout', async () => {
    await using local = await startLocal({ ...defineQueues({ 'orders.fifo': failingHandler }) });
    await local.queue('orders.fifo').send('A1', { group: 'A' });

    expect(await local.runUntilIdle({ timeout: seconds(1) })).toEqual({
      kind: 'timed-out',
      waiting: [
        'queue orders.fifo still has a message in group A (receive count: 1). The message last failed with Error: no',
      ],
    });
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(local.queue('orders.fifo').deadLetters()).toHaveLength(1);
  });

  it('reports stream records that the relay cannot read', async () => {
    await using local = await startLocal({ jobs: [fullPathJob] });
    local.faults.outage('stream', hours(2));
    local.faults.outage('job-walk', minutes(1));
    await local.jobs.submit(fullPathJob, { key: 'a', input: createLargeInput('complete') });

    // After 3 minutes, the timer would send the job's message.
    expect(await local.runUntilIdle({ timeout: minutes(2) })).toEqual({
      kind: 'timed-out',
      waiting: [
        expect.stringMatching(/^job walk-[0-9a-f]+ still has the status "queued"$/),
        'lanekeeper has not yet processed the latest changes to its jobs table',
      ],
    });
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  });

  it('times out until a frozen worker is thawed', async () => {
    await using local = await startLocal({ jobs: [fullPathJob] });
    const frozen = local.faults.freeze({ at: 'handle', when: 'before' });
    await local.jobs.submit(fullPathJob, { key: 'a', input: createLargeInput('complete') });

    expect(await local.runUntilIdle({ timeout: seconds(30) })).toMatchObject({ kind: 'timed-out' });
    frozen.thaw();

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(local.telemetry('job-crashed')).toEqual([]);
  });

  it('waits for a job that uses a real timer', async () => {
    await using local = await startLocal({ jobs: [slowJob] });
    await local.jobs.submit(slowJob, { key: 'a', input: { real: 400 } });

    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(local.telemetry('job-crashed')).toEqual([]);
    expect(await local.jobs.get(slowJob, 'a')).toMatchObject({
      status: 'succeeded',
      generation: 1,
    });
  });
});

describe('local.queue', () => {
  it('returns a queue by its name', async () => {
    await using local = await startLocal({
      ...defineQueues({ 'orders.fifo': succeedingHandler, plain: succeedingHandler }),
    });
    await local.queue('orders.fifo').send('A1', { group: 'A' });
    await local.queue('plain').send('B1', { group: 'B' });

    expect(local.queue('orders.fifo').waiting()).toEqual([
      { group: 'A', body: '"A1"', receiveCount: 0 },
    ]);
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    expect(local.queue('plain').waiting()).toEqual([]);
  });

  it('throws for an unknown name and lists the existing queues', async () => {
    await using local = await startLocal({
      ...defineQueues({ 'orders.fifo': succeedingHandler, plain: succeedingHandler }),
    });

    expect(() => local.queue('order' as never)).toThrow(
      expect.objectContaining({
        code: 'queue-unknown',
        message: 'queue "order" does not exist. Use one of: orders.fifo, plain',
      }),
    );
  });

  it('says where to add a defined queue that was not started', async () => {
    const orders = defineQueue({ name: 'orders', schema: v.object({}), handle: async () => {} });
    await using local = await startLocal({});

    expect(() => local.queue(orders)).toThrow(
      'queue "orders" was not started. Add it to the queues of startLocal',
    );
  });
});

const countTimers = (): number =>
  process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

/** Waits up to ten seconds until the process has at most `count` timers, and returns their number. */
async function waitForTimers(count: number): Promise<number> {
  const deadline = performance.now() + 10_000;
  while (countTimers() > count && performance.now() < deadline)
    await new Promise((resolve) => setImmediate(resolve));
  return countTimers();
}

describe('a local environment with the real clock', () => {
  it('waits until it is idle, and leaves no timer after it is disposed', async () => {
    const before = countTimers();
    const local = await startLocal({ clock: 'real', jobs: [fullPathJob] });
    await local.jobs.submit(fullPathJob, { key: 'a', input: createLargeInput('complete') });

    expect(await local.runUntilIdle({ timeout: minutes(1) })).toEqual({ kind: 'idle' });
    await local[Symbol.asyncDispose]();

    expect(await waitForTimers(before)).toBeLessThanOrEqual(before);
  });

  it('times out if work takes longer than the timeout', async () => {
    await using local = await startLocal({
      clock: 'real',
      ...defineQueues({ 'orders.fifo': failingHandler }),
    });
    await local.queue('orders.fifo').send('A1', { group: 'A' });

    const result = await local.runUntilIdle({ timeout: seconds(0.05) });

    expect(result).toMatchObject({ kind: 'timed-out' });
  });

  it('leaves no timer of failed, paused or running work after it is disposed', async () => {
    const before = countTimers();
    const local = await startLocal({
      clock: 'real',
      jobs: [loopJob],
      ...defineQueues({
        'broken.fifo': () => () => Promise.reject(new Error('broken')),
        'sleepy.fifo': (backend: Backend) => async () => {
          await backend.clock.sleep(minutes(1));
          return { batchItemFailures: [] };
        },
        'failing.fifo': failingHandler,
      }),
    });
    for (const name of ['broken.fifo', 'sleepy.fifo', 'failing.fifo'] as const)
      await local.queue(name).send('A1', { group: 'A' });
    await local.jobs.submit(loopJob, { key: 'a', input: {} });
    await local.runUntilIdle({ timeout: seconds(0.5) });
    local.faults.outage('sqs', minutes(1));
    local.faults.outage('stream', minutes(1));

    await local[Symbol.asyncDispose]();

    expect(await waitForTimers(before)).toBeLessThanOrEqual(before);
  });
});
