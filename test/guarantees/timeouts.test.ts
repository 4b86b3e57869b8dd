import { defineQueue, seconds } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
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
