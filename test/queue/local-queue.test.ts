import { describe, expect, it } from 'vitest';
import { type Backend, fifoHandler, minutes, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

interface Run {
  readonly id: string;
  readonly attempt: number;
}

/** Creates a handler that records each run, takes the given milliseconds, and fails on one body. */
function createRecordingHandler(
  runs: Run[],
  behaviour: { readonly duration: number; readonly fails?: string },
) {
  return (backend: Backend) =>
    fifoHandler(
      {
        parse: (text) => String(JSON.parse(text)),
        async handle({ body, attempt }) {
          runs.push({ id: body, attempt });
          await backend.clock.sleep(behaviour.duration as never);
          if (body === behaviour.fails) throw new Error('no');
        },
      },
      backend,
    );
}

describe('a handler on a local queue', () => {
  it('dead-letters a message that always fails, and counts no attempt for the message behind it', async () => {
    const runs: Run[] = [];
    const orders = createRecordingHandler(runs, { duration: 10, fails: 'A1' });
    await using local = await startLocal({ handlers: { 'orders.fifo': orders } });
    const queue = local.queue('orders.fifo');
    for (const id of ['A1', 'A2', 'B1']) await queue.send(id, { group: id.slice(0, 1) });

    const result = await local.runUntilIdle();

    expect(result).toEqual({ kind: 'idle' });
    expect(queue.deadLetters()).toEqual([
      { group: 'A', body: '"A1"', code: 'handler-threw', reason: 'Error: no' },
    ]);
    expect(runs.filter(({ id }) => id === 'A1').map(({ attempt }) => attempt)).toEqual([
      1, 2, 3, 4,
    ]);
    expect(runs.filter(({ id }) => id !== 'A1').map(({ id }) => id)).toEqual(['B1', 'A2']);
    expect(runs.find(({ id }) => id === 'A2')?.attempt).toBe(1);
  });

  it('runs three slow messages of a group once each, in order', async () => {
    const runs: Run[] = [];
    const orders = createRecordingHandler(runs, { duration: seconds(19) });
    await using local = await startLocal({
      handlers: { 'orders.fifo': orders },
      timeout: minutes(1),
    });
    const queue = local.queue('orders.fifo');
    for (const id of ['A1', 'A2', 'A3']) await queue.send(id, { group: 'A' });

    await local.runUntilIdle();

    expect(runs.map(({ id }) => id)).toEqual(['A1', 'A2', 'A3']);
    expect(queue.waiting()).toEqual([]);
  });
});
