import { describe, expect, it } from 'vitest';
import type { QueueAdmin } from '../../../lib/core/ports/queue-admin.ts';
import { visitDeadLetters } from '../../../lib/tools/operations/queues/dead-letters.ts';

describe('a long visit of a dead-letter queue', () => {
  /** Visits a queue that delivers these ids, each with its position as the receipt handle. */
  async function visitIds(ids: readonly string[], code?: string) {
    const attributes = { SentTimestamp: '1' };
    const pending = ids.map((messageId, i) => ({
      messageId,
      receiptHandle: String(i),
      attributes,
    }));
    const listed: string[] = [];
    const released: string[] = [];
    const queues = {
      describe: async () => ({ arn: 'orders', deadLetterQueue: 'orders-dead' }),
      receive: async () => pending.splice(0, 10),
      makeVisible: async (_: string, handles: readonly string[]) => released.push(...handles),
    } as unknown as QueueAdmin;
    const { stop } = await visitDeadLetters(
      { queues, catalog: { jobs: [], queues: [] } },
      { queue: 'orders', limit: 100, error: code },
      {
        async visit({ id }) {
          listed.push(id);
          return 'keep';
        },
      },
    );
    return { listed, released, stop };
  }

  it('lists a message once if SQS delivers it again, and keeps only its newest receipt handle', async () => {
    expect(await visitIds(['a', 'b', 'a'])).toEqual({ listed: ['a', 'b'], released: ['2', '1'] });
  });

  it('stops after hiding 20,000 messages, and says so', async () => {
    const ids = Array.from({ length: 20_020 }, (_, i) => `m-${i}`);

    const { released, stop } = await visitIds(ids, 'other');

    expect([released.length, stop]).toEqual([20_000, 'passed-over']);
  });
});
