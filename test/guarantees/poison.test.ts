import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineQueue, defineTable, hours, minutes, permanent } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

const logs = defineTable({
  name: 'logs',
  item: v.object({ group: v.string(), entries: v.array(v.string()) }),
  partitionKey: 'group',
});

/** Starts a queue that appends each message to the log of its group. `A0` fails until the bug is fixed. */
async function startOrders(poison: 'dead-letter' | 'block') {
  const bug = { isFixed: false };
  const orders = defineQueue({
    name: 'orders',
    schema: v.string(),
    poison,
    uses: [logs],
    async handle({ body, groupId }, { done }) {
      if (body === 'A0' && !bug.isFixed) throw permanent('bug', 'it fails until the bug is fixed');
      const key = { group: groupId };
      return done({ writes: [{ update: logs, key, append: { entries: [body] } }] });
    },
  });
  const local = await startLocal({ queues: [orders] });
  const queue = local.queue(orders);
  async function send(...bodies: readonly string[]) {
    for (const body of bodies) await queue.send(body, { group: body.charAt(0) });
  }
  const readLog = async (group: string) => (await local.tables.get(logs, { group }))?.entries;
  return { ...local, bug, orders: queue, send, readLog };
}

describe('a message that keeps failing', () => {
  it('becomes a dead letter with its reason, and its group goes on', async () => {
    await using local = await startOrders('dead-letter');

    await local.send('A0', 'A1');
    await local.runUntilIdle();

    expect(local.orders.deadLetters()).toMatchObject([{ body: '"A0"', code: 'bug' }]);
    expect(await local.readLog('A')).toEqual(['A1']);
  });

  it('blocks only its own group, which goes on in order after a fix, despite crashes', async () => {
    await using local = await startOrders('block');
    const bodies = Array.from({ length: 13 }, (_, index) => `A${index}`);
    await local.send(...bodies.slice(0, 3), 'B0');
    await local.clock.advance(hours(1));
    expect([await local.readLog('A'), await local.readLog('B')]).toEqual([undefined, ['B0']]);

    local.bug.isFixed = true;
    for (const [index, body] of bodies.slice(3).entries()) {
      local.faults.crash({ at: 'commit', when: index % 2 === 0 ? 'before' : 'after' });
      await local.send(body);
      await local.clock.advance(minutes(30));
    }
    await local.runUntilIdle();

    expect(local.triggeredFaults()).toHaveLength(10);
    expect(await local.readLog('A')).toEqual(bodies);
    expect(local.orders.deadLetters()).toEqual([]);
  });
});
