import { describe, expect, it } from 'vitest';
import { defineQueue, minutes, permanent, type RetrySettings, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

type PoisonPolicy = 'dead-letter' | 'block';

interface Run {
  readonly body: string;
  readonly attempt: number;
  readonly receives: number;
  readonly time: number;
}

/** Starts a queue that records each run, and throws the error that `errorFor` returns for the body. */
async function startRecording(
  runs: Run[],
  options: {
    readonly poison?: PoisonPolicy;
    readonly retry?: RetrySettings;
    readonly duration?: number;
    errorFor(body: string): unknown;
  },
) {
  const orders = defineQueue({
    name: 'orders',
    parse: (text) => String(JSON.parse(text)),
    ...(options.poison === undefined ? {} : { poison: options.poison }),
    ...(options.retry === undefined ? {} : { retry: options.retry }),
    async handle({ body, attempt, record }): Promise<void> {
      const receives = Number(record.attributes.ApproximateReceiveCount);
      runs.push({ body, attempt, receives, time: local.clock.now() });
      await local.clock.sleep((options.duration ?? 10) as never);
      const error = options.errorFor(body);
      if (error !== undefined) throw error;
    },
  });
  const local = await startLocal({ queues: [orders] });
  return { ...local, orders: local.queue(orders) };
}

const failOn = (...bodies: readonly string[]) => ({
  errorFor: (body: string) => (bodies.includes(body) ? new Error('no') : undefined),
});

const waiting = Array.from({ length: 9 }, (_, i) => `A${i + 2}`);

describe.each([4, 10])('a poison message with maxAttempts %s', (maxAttempts) => {
  it.each<PoisonPolicy>(['dead-letter', 'block'])(
    'costs the nine messages behind it no attempt and at most half as many receives (poison %s)',
    async (poison) => {
      const runs: Run[] = [];
      const options = { poison, retry: { maxAttempts, maxDelay: minutes(2) }, ...failOn('A1') };
      await using local = await startRecording(runs, options);
      const queue = local.orders;
      for (const body of ['A1', ...waiting]) await queue.send(body, { group: 'A' });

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
      await using local = await startRecording(runs, {
        duration: seconds(1),
        errorFor: (body) => (poison.includes(body) ? permanent('bad', 'bad') : undefined),
      });
      const queue = local.orders;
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
