import { describe, expect, it } from 'vitest';
import type { OutgoingMessage } from '../../lib/core/ports/sender.ts';
import { type Backend, hours, seconds } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';

/** Each queue's handler counts down, and sends the rest to the queue that `routes` names. */
async function countDown(
  start: number,
  routes: Readonly<Record<string, string>>,
  flags: Pick<OutgoingMessage, 'isEarly' | 'delay'> = {},
) {
  let runs = 0;
  const forwardTo = (queue: string) => (backend: Backend) =>
    createQueueHandler(
      {
        parse: Number,
        async handle({ id, body, groupId }) {
          runs += 1;
          const arn = `arn:aws:sqs:local:000000000000:${queue}`;
          if (body > 1)
            await backend.sender.send(arn, [{ id, groupId, body: String(body - 1), ...flags }]);
        },
      },
      backend,
    );
  const queues = Object.entries(routes).map(([name, next]) => [name, forwardTo(next)] as const);
  await using local = await startLocal({ ...defineQueues(Object.fromEntries(queues)) });
  await local.queue(Object.keys(routes)[0] ?? '').send(start, { group: 'A' });
  const result = await local.runUntilIdle({ timeout: hours(1) });
  return { ...result, runs };
}

describe('recursive loop detection', () => {
  it('allows a chain of 16 invocations', async () => {
    expect(await countDown(16, { 'ping.fifo': 'ping.fifo' })).toEqual({ kind: 'idle', runs: 16 });
  });

  it('stops a function that sends itself more messages in a row, and says what to do', async () => {
    expect(await countDown(17, { 'ping.fifo': 'ping.fifo' })).toEqual({
      kind: 'timed-out',
      runs: 16,
      waiting: [
        expect.stringMatching(
          // Jobs with one key would run only once, and jobs without a group would run in any order.
          /^queue ping.fifo still has a message .* recursive loop.* job key .* give the job a "group".* 'block'/,
        ),
      ],
    });
  });

  it('starts a new chain with an early send, as the relay does', async () => {
    const result = await countDown(40, { 'ping.fifo': 'ping.fifo' }, { isEarly: true });

    expect(result).toEqual({ kind: 'idle', runs: 40 });
  });

  it('starts a new chain with a delayed message', async () => {
    const result = await countDown(40, { ping: 'ping' }, { delay: seconds(1) });

    expect(result).toEqual({ kind: 'idle', runs: 40 });
  });

  it('counts the invocations of each function in a loop through two queues', async () => {
    const result = await countDown(100, { 'ping.fifo': 'pong', pong: 'ping.fifo' });

    expect(result).toMatchObject({ kind: 'timed-out', runs: 32 });
  });
});
