import { describe, expect, it } from 'vitest';
import {
  type Backend,
  fifoHandler,
  minutes,
  permanent,
  type RetrySettings,
  seconds,
} from '../../lib/index.ts';
import { type LocalEnvironment, startLocal } from '../../lib/local/index.ts';

type PoisonPolicy = 'dead-letter' | 'block';

interface Run {
  readonly body: string;
  readonly attempt: number;
  readonly receives: number;
  readonly time: number;
}

/** Creates a handler that records each run, and throws the error that `errorFor` returns for the body. */
const createRecordingHandler =
  (
    runs: Run[],
    options: {
      readonly poison?: PoisonPolicy;
      readonly retry?: RetrySettings;
      readonly duration?: number;
      errorFor(body: string): unknown;
    },
  ) =>
  (backend: Backend) =>
    fifoHandler(
      {
        parse: (text) => String(JSON.parse(text)),
        ...(options.poison === undefined ? {} : { poison: options.poison }),
        ...(options.retry === undefined ? {} : { retry: options.retry }),
        async handle({ body, attempt, record }) {
          const receives = Number(record.attributes.ApproximateReceiveCount);
          runs.push({ body, attempt, receives, time: backend.clock.now() });
          await backend.clock.sleep((options.duration ?? 10) as never);
          const error = options.errorFor(body);
          if (error !== undefined) throw error;
        },
      },
      backend,
    );

const failOn = (...bodies: readonly string[]) => ({
  errorFor: (body: string) => (bodies.includes(body) ? new Error('no') : undefined),
});

async function sendAll(local: LocalEnvironment<'orders.fifo'>, ...bodies: readonly string[]) {
  for (const body of bodies)
    await local.queue('orders.fifo').send(body, { group: body.slice(0, 1) });
}

const waiting = Array.from({ length: 9 }, (_, i) => `A${i + 2}`);

describe.each([4, 10])('a poison message with maxAttempts %s', (maxAttempts) => {
  it.each<PoisonPolicy>(['dead-letter', 'block'])(
    'costs the nine messages behind it no attempt and at most half as many receives (poison %s)',
    async (poison) => {
      const runs: Run[] = [];
      const options = { poison, retry: { maxAttempts, maxDelay: minutes(2) }, ...failOn('A1') };
      await using local = await startLocal({
        handlers: { 'orders.fifo': createRecordingHandler(runs, options) },
      });
      const queue = local.queue('orders.fifo');
      await sendAll(local, 'A1', ...waiting);

      await local.clock.advance(minutes(maxAttempts * 2));

      const tries = runs.filter(({ body }) => body === 'A1');
      const behind = runs.filter(({ body }) => body !== 'A1');
      if (poison === 'dead-letter') {
        expect(tries.map(({ attempt }) => attempt)).toEqual(
          Array.from({ length: maxAttempts }, (_, i) => i + 1),
        );
        expect(queue.deadLetters()).toEqual([
          { group: 'A', body: '"A1"', code: 'handler-threw', reason: 'Error: no' },
        ]);
        expect(behind.map(({ body }) => body)).toEqual(waiting);
        expect(behind.map(({ attempt }) => attempt)).toEqual(waiting.map(() => 1));
        // The last receive is the one in which they are processed.
        const extraReceives = behind.map(({ receives }) => receives - 1);
        expect(Math.max(...extraReceives)).toBeLessThanOrEqual(maxAttempts / 2);
        expect(queue.waiting()).toEqual([]);
      }
      if (poison === 'block') {
        expect(tries.length).toBeGreaterThanOrEqual(maxAttempts);
        expect(behind).toEqual([]);
        const [head, ...rest] = queue.waiting();
        expect(head?.body).toBe('"A1"');
        expect(rest).toHaveLength(9);
        const maximum = Math.ceil((head?.receiveCount ?? 0) / 2);
        for (const { receiveCount } of rest) expect(receiveCount).toBeLessThanOrEqual(maximum);
      }
    },
  );
});

describe('one poison group among a thousand good ones', () => {
  it('does not slow the good ones down', async () => {
    const measureDuration = async (...poison: readonly string[]) => {
      const runs: Run[] = [];
      const handler = createRecordingHandler(runs, {
        duration: seconds(1),
        errorFor: (body) => (poison.includes(body) ? permanent('bad', 'bad') : undefined),
      });
      await using local = await startLocal({ handlers: { 'orders.fifo': handler } });
      const queue = local.queue('orders.fifo');
      for (let group = 0; group < 1_000; group++)
        await queue.send(`good-${group}`, { group: `g${group}` });
      for (const body of poison) await queue.send(body, { group: 'bad' });
      const startedAt = local.clock.now();
      expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
      const good = runs.filter(({ body }) => body.startsWith('good'));
      expect(good).toHaveLength(1_000);
      return Math.max(...good.map(({ time }) => time)) - startedAt;
    };

    const withoutPoison = await measureDuration();
    const withPoison = await measureDuration('poison-1', 'poison-2', 'poison-3');

    expect(withPoison / withoutPoison).toBeLessThanOrEqual(1.05);
  }, 60_000);
});
