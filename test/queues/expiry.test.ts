import { describe, expect, it } from 'vitest';
import { type Backend, days, hours } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';

describe('a message that keeps waiting', () => {
  it.each([
    ['keeps messages for only 4 days', async () => days(4), 3],
    ["can't be asked for its retention", () => Promise.reject(new Error('denied')), 11],
  ])('becomes a dead letter in time if its queue %s', async (_, readRetention, lastSafeDay) => {
    const createHandler = (backend: Backend) =>
      createQueueHandler(
        {
          parse: String,
          handle: async (_message, { retryLater }) => retryLater({ after: hours(6) }),
        },
        { ...backend, readRetention },
      );
    await using local = await startLocal(defineQueues({ 'hooks.fifo': createHandler }));
    const queue = local.queue('hooks.fifo');
    await queue.send('a', { group: 'ada' });

    await local.clock.advance(days(lastSafeDay));
    expect(queue.deadLetters()).toEqual([]);
    await local.clock.advance(hours(23));

    expect(queue.deadLetters()).toMatchObject([{ code: 'waited-too-long' }]);
  });
});
