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

it('loses no message of a backlog that is too long to give each a try', async () => {
  const createHandler = (backend: Backend) =>
    createQueueHandler(
      { parse: String, handle: () => backend.clock.sleep(days(1)) },
      { ...backend, readRetention: async () => hours(3) },
    );
  await using local = await startLocal(defineQueues({ 'hooks.fifo': createHandler }));
  for (let n = 0; n < 100; n++) await local.queue('hooks.fifo').send(n, { group: 'ada' });

  await local.clock.advance(hours(3));

  expect(local.queue('hooks.fifo').deadLetters()).toHaveLength(100);
});
