import { readFile } from 'node:fs/promises';
import * as v from 'valibot';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  type Backend,
  defineConsumer,
  defineJob,
  defineQueue,
  type Job,
  minutes,
  seconds,
} from '../../../lib/index.ts';
import {
  type SimulateSettings,
  type SimulationResult,
  simulate,
} from '../../../lib/local/index.ts';
import { simulateWithCheckers } from '../../proofs/simulation/checkers/simulate.ts';
import { createQueueHandler, defineQueues } from '../../support/queues.ts';
import { own } from '../../support/tables.ts';

/** An external system. It accepts every charge, unless the caller passes an idempotency key. */
class Bank {
  charges: string[] = [];
  #note: (text: string) => void = () => {};

  open(note: (text: string) => void): void {
    this.charges = [];
    this.#note = note;
  }

  charge(order: string): void {
    this.charges.push(order);
    this.#note(`charges ${order}`);
  }

  chargeOnce(key: string, order: string): void {
    if (!this.charges.includes(key)) this.charges.push(key);
    this.#note(`charges ${order}, if ${key} is new`);
  }
}

const bank = new Bank();

const definePayJob = (
  pay: (job: { readonly idempotencyKey: string; readonly key: string }) => void,
) =>
  defineJob({
    name: 'pay',
    input: v.object({ cents: v.number() }),
    async run(job) {
      pay(job);
    },
  });

const simulatePayment = (
  pay: Job<string, { cents: number }>,
  overrides: Partial<SimulateSettings> = {},
): Promise<SimulationResult> =>
  simulate({
    jobs: [pay],
    seeds: 100,
    async scenario(local) {
      bank.open((text) => local.note(text));
      await local.jobs.submit(pay, { key: 'order-1', input: { cents: 5 } });
    },
    async check() {
      if (bank.charges.length !== 1)
        throw new Error(`order-1 was charged ${bank.charges.length} times`);
    },
    ...overrides,
  });

describe('a simulation of a job that is not idempotent', () => {
  const pay = definePayJob((job) => bank.charge(job.key));
  let result: SimulationResult & { readonly kind: 'failed' };
  beforeAll(async () => {
    const found = await simulatePayment(pay);
    if (found.kind !== 'failed') throw new Error('the simulation did not find the double charge');
    result = found;
  });

  it('fails with the error message of the check', () => {
    expect(result.reason).toBe('order-1 was charged 2 times');
  });

  it('keeps the error of the check, with the values for the diff of expect', async () => {
    const check = async () => expect(bank.charges).toEqual(['order-1']);

    expect(await simulatePayment(pay, { check })).toMatchObject({
      cause: { actual: ['order-1', 'order-1'], expected: ['order-1'] },
    });
  });

  it('shows the failing run as a diagram and as a trace', () => {
    const { diagram, trace } = result;

    expect(diagram).toMatch(/^sequenceDiagram\n/);
    for (const text of [diagram, trace]) {
      expect(text.match(/charges order-1/g)).toHaveLength(2);
      expect(text).toContain('FAILED: order-1 was charged 2 times');
    }
  });

  it('returns a seed that reproduces the run', async () => {
    expect(await simulatePayment(pay, { firstSeed: result.seed, seeds: 1 })).toEqual(result);
  });

  it.each<[NonNullable<SimulateSettings['faults']>]>([[[]], [['dropBatch']]])(
    'passes if the faults cannot make a job run twice: %j',
    async (faults) => {
      expect(await simulatePayment(pay, { faults })).toMatchObject({ kind: 'passed' });
    },
  );
});

describe('a simulation with a short timeout', () => {
  const empty = { input: v.object({ cents: v.number() }), async run() {} };
  const other = defineJob({ ...empty, name: 'other', sharedQueue: 'small' });

  it.each([{}, { runOn: 'container' }, { sharedQueue: 'small' }] as const)(
    'passes a healthy job with %j',
    async (settings) => {
      const pay = defineJob({ ...empty, ...settings, name: 'pay', timeout: seconds(3) });

      const result = await simulatePayment(pay, {
        jobs: [pay, other],
        seeds: 40,
        check: async ({ jobs }) =>
          expect((await jobs.get(pay, 'order-1'))?.status).toBe('succeeded'),
      });

      expect(result).toMatchObject({ kind: 'passed' });
    },
  );

  it('is as hard as ever on the other jobs', async () => {
    const pay = defineJob({ ...empty, name: 'pay' });
    async function listEndTimes(timeout: number) {
      const times: unknown[] = [];
      await simulatePayment(pay, {
        jobs: [pay, defineJob({ ...empty, name: 'idle', timeout: seconds(timeout) })],
        seeds: 20,
        check: async (local) => void times.push(local.telemetry('job-succeeded')[0]?.at),
      });
      expect(times).toEqual(Array(20).fill(expect.any(Number)));
      return times;
    }

    expect(await listEndTimes(3)).toEqual(await listEndTimes(60));
  });
});

describe('a simulation', () => {
  it('passes for a job that uses its idempotency key, and counts the faults', async () => {
    const pay = definePayJob((job) => bank.chargeOnce(job.idempotencyKey, job.key));
    const result = await simulatePayment(pay);

    expect(result).toMatchObject({ kind: 'passed' });
    expect(result).toMatchObject({ counts: { 'fault crash': expect.any(Number) } });
  });

  it('does not take a queue whose name begins with job- for the queue of a job', async () => {
    const pay = definePayJob(() => bank.chargeOnce('key', 'order-1'));
    const queues = [defineQueue({ name: 'job-results', schema: v.string(), async handle() {} })];

    const result = await simulatePayment(pay, { queues, faults: ['outage'], seeds: 30 });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it('passes for jobs that read real files', async () => {
    const copy = defineJob({
      name: 'copy',
      input: v.string(),
      run: async (job) => (await readFile(job.input)).length,
    });
    const result = await simulate({
      jobs: [copy],
      seeds: 6,
      async scenario({ jobs }) {
        for (const key of ['package.json', 'LICENSE']) await jobs.submit(copy, { key, input: key });
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it.each([1, 2])('shows a failing run, even if only the first %i fail', async (failures) => {
    let runs = 0;
    const result = await simulatePayment(
      definePayJob(() => {}),
      {
        async check() {
          if (runs++ < failures) throw new Error('unpaid');
        },
      },
    );

    expect(result).toMatchObject({
      reason: expect.stringMatching(/^unpaid/),
      trace: expect.stringContaining('FAILED: unpaid'),
    });
  });

  describe.each<[string, () => string]>([
    ['Math.random', () => String(Math.random())],
    ['Date', () => String(process.hrtime.bigint())],
    ['state from an earlier run', () => String(bank.charges.push('another'))],
  ])('of code that uses %s', (_, getValue) => {
    const lotteryJob = defineJob({
      name: 'draw',
      input: v.object({}),
      run: async () => ({ lot: getValue() }),
    });
    const settings: SimulateSettings = {
      jobs: [lotteryJob],
      seeds: 1,
      scenario: async ({ jobs }) => void (await jobs.submit(lotteryJob, { key: 'a', input: {} })),
    };

    it('passes if its check does', async () => {
      expect(await simulate(settings)).toMatchObject({ kind: 'passed' });
    });

    it('reports a failed check first, and adds that it may not repeat', async () => {
      const check = () => Promise.reject(new Error('no winner'));

      expect(await simulate({ ...settings, check })).toMatchObject({
        seed: 1,
        reason: expect.stringMatching(
          /^no winner\nThis run may not be reproducible.*Math\.random.*reset your own state at the start of your "scenario".*the row job#draw-.*"lot"/,
        ),
      });
    });

    it('fails if it is one of our own, which must be deterministic', async () => {
      expect(await simulateWithCheckers(settings)).toMatchObject({
        reason: expect.stringMatching(/^This run may not be reproducible/),
      });
    });
  });

  it('advances the clock when the scenario sleeps', async () => {
    const pay = definePayJob(() => {});
    const durations: number[] = [];
    const result = await simulate({
      jobs: [pay],
      seeds: 1,
      async scenario({ clock }) {
        const start = clock.now();
        await clock.sleep(minutes(5));
        durations.push(clock.now() - start);
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
    expect(durations).toEqual([minutes(5)]);
  });

  it('runs the consumers, queues and tables of the user', async () => {
    const pay = definePayJob(() => {});
    const write = (pk: string) => ({ update: own, key: { pk, sk: 'row' }, add: { n: 1 } }) as const;
    const result = await simulate({
      jobs: [pay],
      seeds: 50,

      consumers: [
        defineConsumer({
          name: 'books',
          events: pay,
          uses: [own],
          handle: async (_, { done }) => done({ writes: [write('paid')] }),
        }),
      ],
      ...defineQueues(
        {
          'orders.fifo': (backend: Backend) =>
            createQueueHandler(
              {
                parse: JSON.parse,
                uses: [own],
                handle: async (_, { done }) => done({ writes: [write('ordered')] }),
              },
              backend,
            ),
        },
        [own],
      ),
      async scenario(local) {
        await local.queue('orders.fifo').send({ id: 'order-1' }, { group: 'a' });
        await local.jobs.submit(pay, { key: 'order-1', input: { cents: 5 } });
      },
      async check(local) {
        for (const pk of ['paid', 'ordered'])
          expect(local.row('own', { pk, sk: 'row' })).toMatchObject({ n: 1 });
      },
    });

    expect(result).toMatchObject({ kind: 'passed' });
  });

  it.each<[Partial<SimulateSettings>, string]>([
    [{ seeds: 0 }, 'seeds must be a positive integer, got 0'],
    [{ seeds: 1.5 }, 'seeds must be a positive integer, got 1.5'],
    [{ seeds: '5' as never }, "seeds must be a positive integer, got '5'"],
    [{ firstSeed: -1 }, 'firstSeed must be a non-negative integer, got -1'],
    [
      { faults: ['fire' as 'crash'] },
      "rejectMessage, dropBatch, shutdown, conflict, splitTransaction, got [ 'fire' ]",
    ],
    [{ faults: 'crash' as never }, "dropBatch, shutdown, conflict, splitTransaction, got 'crash'"],
    [{ scenario: undefined as never }, 'scenario must be a function, got undefined'],
    [{ check: {} as never }, 'check must be a function, got {}'],
  ])('rejects %o and explains the valid values', async (settings, message) => {
    const pay = definePayJob(() => {});

    await expect(simulatePayment(pay, settings)).rejects.toMatchObject({
      code: 'setting-invalid',
      message: expect.stringContaining(message),
    });
  });
});
