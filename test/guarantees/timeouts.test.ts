import {
  type Attempt,
  defineJob,
  defineQueue,
  fifoHandler,
  hours,
  minutes,
  type RetrySettings,
  seconds,
  unavailable,
} from 'lanekeeper';
import { exponentialBackoff } from 'lanekeeper/aws';
import { type LocalEnvironment, startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

describe('a batch that takes longer than its function’s timeout', () => {
  it('keeps what was finished, aborts what runs, and starts nothing more', async () => {
    const log: string[] = [];
    const orders = defineQueue({
      name: 'orders',
      schema: z.string(),
      timeout: seconds(30),
      async handle({ body }, { signal }) {
        log.push(`start ${body}`);
        if (body === 'slow' && !log.includes('abort slow')) {
          await new Promise((resolve) => signal.addEventListener('abort', resolve));
          log.push('abort slow');
          signal.throwIfAborted();
        }
      },
    });
    await using local = await startLocal({ queues: [orders], workers: 1 });
    const queue = local.queue(orders);
    await Promise.all(['fast', 'slow', 'last'].map((body) => queue.send(body, { group: 'ada' })));

    await local.clock.advance(seconds(30));
    expect(log).toEqual(['start fast', 'start slow', 'abort slow']);
    await local.runUntilIdle();

    expect(log.slice(3)).toEqual(['start slow', 'start last']);
    expect(queue.waiting()).toEqual([]);
  });
});

type Clock = LocalEnvironment['clock'];
type Work = (clock: Clock, signal: AbortSignal) => Promise<void>;

describe.each(['message', 'job'])('a %s', (kind) => {
  async function runUntilGivenUp(work: Work, retry: RetrySettings = {}) {
    const starts: number[] = [];
    function run({ signal }: { readonly signal: AbortSignal }): Promise<void> {
      starts.push(local.clock.now());
      return work(local.clock, signal);
    }
    const job = defineJob({ name: 'report', input: z.null(), retry, run });
    const queue = defineQueue({
      name: 'reports',
      parse: String,
      retry,
      handle: (_, context) => run(context),
    });
    await using local = await startLocal({ jobs: [job], queues: [queue] });
    if (kind === 'job') await local.jobs.submit(job, { key: 'a', input: null });
    else await local.queue(queue).send('a', { group: 'ada' });
    await local.runUntilIdle();
    const [end] = local.telemetry(kind === 'job' ? 'job-failed' : 'message-dead-lettered');
    const retries = local.telemetry(kind === 'job' ? 'attempt-failed' : 'message-failed');
    // The alarm `Failing` fires once work has been failing for 10 minutes.
    const alarm = retries.find(({ failingFor = 0 }) => failingFor >= minutes(10));
    const since = (time: number | undefined) => Number(time) - Number(starts[0]);
    return {
      runs: starts.length,
      failure: end?.failure,
      lastStart: since(starts.at(-1)),
      alarmAfter: since(alarm?.at),
    };
  }

  describe.each<[string, Work]>([
    ['ignores its signal', (clock) => clock.sleep(seconds(90))],
    ['returns at its signal', (clock, signal) => clock.sleep(hours(1), signal)],
    [
      'takes its signal for an outage',
      async (clock, signal) => {
        await clock.sleep(hours(1), signal);
        throw unavailable('down', 'the socket was closed');
      },
    ],
  ])('that is too slow and %s', (_, work) => {
    it('runs once with maxAttempts 1, and is told the ways out', async () => {
      // After `retryLater`, a handler would repeat its work. In jobs without a group, its work would lose its order.
      const message = expect.stringMatching(
        kind === 'job'
          ? /Unless a request is hanging, raise the job's timeout.*steps.*remaining\(\).*retryLater/
          : /^(?!.*retryLater).*Unless a request is hanging, raise the handler's timeout.*steps.* can skip, reorder or repeat work.* read \S+#move-work-into-a-job/,
      );

      expect(await runUntilGivenUp(work, { maxAttempts: 1 })).toMatchObject({
        runs: 1,
        failure: { code: 'timed-out', message },
      });
    });

    it('runs six times in over half an hour, and fires an alarm before that', async () => {
      const { runs, lastStart, alarmAfter } = await runUntilGivenUp(work);

      expect(runs).toBe(6);
      expect(lastStart).toBeGreaterThan(minutes(30));
      expect(alarmAfter).toBeLessThan(minutes(30));
    });
  });

  it('that keeps throwing is retried for at least two and a half minutes', async () => {
    const { runs, lastStart } = await runUntilGivenUp(() => Promise.reject(new Error('no')));

    expect(runs).toBe(6);
    expect(lastStart).toBeGreaterThan(minutes(2.5));
  });
});

// On Lambda, code that ignores its signal can run until the function's timeout, if one of our own requests is slow.
describe('the retry of work that hangs in an invocation of 60 seconds', () => {
  /** `work` hangs at its first call. `startedAfter` returns the seconds from the first invocation to the second call. */
  function hangOnce() {
    const starts: number[] = [];
    return {
      async work({ clock }: LocalEnvironment) {
        if (starts.push(clock.now()) === 1) await clock.sleep(hours(1));
      },
      startedAfter: (start: number) => Math.floor((Number(starts[1]) - start) / seconds(1)),
    };
  }

  const margins = [
    ['the default margin', {}],
    ['a long margin', { margin: seconds(20) }],
  ] as const;

  it.each(margins)(
    'waits for that timeout if a message has started late, with %s',
    async (_, settings) => {
      const { work, startedAfter } = hangOnce();
      const orders = defineQueue({
        ...settings,
        name: 'orders',
        schema: z.string(),
        handle: ({ body }): Promise<void> =>
          body === 'slow' ? local.clock.sleep(seconds(10)) : work(local),
      });
      await using local = await startLocal({ queues: [orders] });
      const start = local.clock.now();

      await Promise.all(
        ['slow', 'hangs'].map((body) => local.queue(orders).send(body, { group: 'ada' })),
      );
      await local.clock.advance(minutes(2));

      expect(startedAfter(start)).toBe(60);
    },
  );

  it.each(margins)('waits for that timeout if a backoff is short, with %s', async (_, settings) => {
    const { work, startedAfter } = hangOnce();
    const handler = fifoHandler({
      ...settings,
      parse: String,
      backoff: exponentialBackoff({ minDelay: seconds(2), maxDelay: seconds(2) }),
      handle: (): Promise<void> => work(local),
    });
    await using local = await startLocal({ handlers: { 'orders.fifo': handler } });
    const start = local.clock.now();

    await local.queue('orders.fifo').send('hangs', { group: 'ada' });
    await local.clock.advance(minutes(2));

    expect(startedAfter(start)).toBe(60);
  });

  it.each([
    ['waits for that timeout if a job has saved a step', minutes(1), 60],
    ['comes 2 seconds after the grace period if the job has a shorter timeout', seconds(10), 13],
  ])('%s', async (_, timeout, expected) => {
    const { work, startedAfter } = hangOnce();
    const report = defineJob({
      name: 'report',
      input: z.null(),
      timeout,
      sharedQueue: 'reports',
      async run(job): Promise<void> {
        await job.step('first', () => null);
        await work(local);
      },
    });
    const other = defineJob({
      name: 'other',
      input: z.null(),
      sharedQueue: 'reports',
      async run() {},
    });
    await using local = await startLocal({ jobs: [report, other] });
    const start = local.clock.now();

    await local.jobs.submit(report, { key: 'a', input: null });
    await local.clock.advance(minutes(2));

    expect(startedAfter(start)).toBe(expected);
  });
});

describe('a healthy job with one attempt of 10 seconds', () => {
  const child = defineJob({ name: 'child', input: z.null(), run: async () => {} });
  type Run = (job: Attempt<null, typeof child>, clock: Clock) => Promise<unknown>;

  async function startJob(run: Run, prepare = (_: LocalEnvironment) => {}) {
    const job = defineJob({
      name: 'import',
      input: z.null(),
      uses: [child],
      timeout: seconds(10),
      retry: { maxAttempts: 1 },
      run: async (attempt): Promise<void> => void (await run(attempt, local.clock)),
    });
    const local = await startLocal({ jobs: [job, child] });
    prepare(local);
    await local.jobs.submit(job, { key: 'a', input: null });
    return { ...local, read: () => local.jobs.get(job, 'a') };
  }

  const work: Run = (job, clock) =>
    job.step('work', ({ signal }) => clock.sleep(seconds(7), signal));

  it.each<[string, Run]>([
    ['a saved step', (job, clock) => job.step('first', () => clock.sleep(seconds(3)))],
    ['a short sleep', (job) => job.sleep('pause', seconds(3))],
    ['a sleep that outlasts the attempt', (job) => job.sleep('pause', seconds(10))],
  ])('goes on if %s has taken its time', async (_, first) => {
    await using local = await startJob((job, clock) =>
      first(job, clock).then(() => work(job, clock)),
    );

    await local.runUntilIdle();

    expect(await local.read()).toMatchObject({ status: 'succeeded', generation: 2 });
    expect(local.telemetry('attempt-failed')).toEqual([]);
  });

  it.each([
    ['claim', 6],
    ['claim', 8.2],
    ['save', 4],
  ] as const)('goes on if our own %s has taken %d seconds', async (point, delay) => {
    await using local = await startJob(work, ({ faults }) => faults.slow(point, seconds(delay)));

    await local.runUntilIdle();

    expect(await local.read()).toMatchObject({ status: 'succeeded', generation: 2 });
  });

  it.each([1.1, 2.5])(
    'goes on if its time ends during our own save, which takes %d seconds',
    async (delay) => {
      await using local = await startJob(
        (job, clock) => job.step('work', ({ signal }) => clock.sleep(seconds(7.95), signal)),
        ({ faults }) => faults.slow('save', seconds(delay)),
      );

      await local.runUntilIdle();

      expect(await local.read()).toMatchObject({ status: 'succeeded', generation: 2 });
    },
  );

  it('is reported as failing while it never gets to start', async () => {
    await using local = await startJob(work, ({ faults }) => {
      for (let n = 0; n < 100; n++) faults.slow('claim', seconds(8.2));
    });

    await local.clock.advance(minutes(15));

    expect(await local.read()).toMatchObject({ ended: false });
    expect(local.telemetry('attempt-failed').at(-1)?.failingFor).toBeGreaterThan(minutes(10));
  });

  it('starts its children over several attempts', async () => {
    const requests = Array.from({ length: 120 }, () => ({ input: null }));
    await using local = await startJob(async (job, clock) => {
      if (job.generation === 1) {
        await clock.sleep(seconds(7.9));
        local.faults.slow('commit', seconds(0.2));
      }
      await job.submit('all', child, requests);
    });

    await local.runUntilIdle();

    expect(await local.read()).toMatchObject({ status: 'succeeded', generation: 2 });
    expect(local.telemetry('attempt-failed')).toEqual([]);
  });
});

describe('a job with a limit that times out', () => {
  it('frees its slot while it waits for its next attempt', async () => {
    const job = defineJob({
      name: 'hook',
      input: z.number(),
      limit: { concurrency: 1 },
      run: ({ input, signal }): Promise<void> => local.clock.sleep(seconds(input), signal),
    });
    await using local = await startLocal({ jobs: [job] });
    await local.jobs.submit(job, { key: 'hangs', input: 100 });
    await local.clock.advance(seconds(5));
    await local.jobs.submit(job, { key: 'healthy', input: 1 });

    await local.clock.advance(seconds(65));

    expect(await local.jobs.get(job, 'healthy')).toMatchObject({ status: 'succeeded' });
  });
});
