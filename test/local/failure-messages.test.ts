import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { type Backend, defineJob, minutes, permanent, unavailable } from '../../lib/index.ts';
import { simulate, startLocal } from '../../lib/local/index.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';

const order = defineJob({
  name: 'order',
  input: v.null(),
  run: async () => {
    throw permanent('no-stock', 'nothing is left');
  },
});

async function startFailing(error: Error) {
  const own = (backend: Backend) =>
    createQueueHandler({ parse: String, handle: () => Promise.reject(error) }, backend);
  const local = await startLocal({ ...defineQueues({ 'own.fifo': own }) });
  for (const body of [1, 2]) await local.queue('own.fifo').send(body, { group: 'a' });
  return local;
}

describe('the message of a failure', () => {
  it('is in its JSON, unlike its cause and its stack', () => {
    const failure = permanent('no-stock', 'nothing is left', { cause: { token: 'secret' } });

    expect(JSON.parse(JSON.stringify(failure))).toEqual({
      name: 'Failure',
      code: 'no-stock',
      expected: true,
      message: 'nothing is left',
      action: 'give-up',
      facts: {},
    });
  });

  it('is in a dead letter', async () => {
    await using local = await startFailing(new TypeError('a bug'));
    await local.runUntilIdle();

    expect(local.queue('own.fifo').deadLetters()[0]).toEqual({
      group: 'a',
      body: '1',
      code: 'handler-threw',
      reason: 'TypeError: a bug',
    });
  });

  it('is in the list of stuck work', async () => {
    await using local = await startFailing(unavailable('down', 'the shop is down'));

    expect(await local.runUntilIdle({ timeout: minutes(1) })).toEqual({
      kind: 'timed-out',
      waiting: [
        expect.stringMatching(
          /receive count: \d+\)\. The message last failed with down: the shop is down$/,
        ),
        expect.stringMatching(/\(receive count: \d+\)$/),
      ],
    });
  });

  it('is in the trace of a simulation', async () => {
    const result = await simulate({
      jobs: [order],
      seeds: 1,
      faults: [],
      scenario: async (local) => void (await local.jobs.submit(order, { key: 'a', input: null })),
      check: () => Promise.reject(new Error('the order is missing')),
    });

    expect(result).toMatchObject({
      trace: expect.stringContaining('failed (no-stock: nothing is left)'),
    });
  });
});
