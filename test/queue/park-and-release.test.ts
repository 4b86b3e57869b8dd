import { describe, expect, it } from 'vitest';
import { outageError } from '../../lib/store/commit.ts';
import { createBodies, effects, readGroupRow, sendAll, startOrders } from './parking-queue.ts';

describe('a group with a poison message', () => {
  it('is parked with its later messages, while other groups go on', async () => {
    const behaviour = { runs: [], bad: new Set(['A1']) };
    await using local = await startOrders(behaviour);

    await sendAll(local, 'A1', 'A2', 'B1', 'A3');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
    await sendAll(local, 'A4', 'B2');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(behaviour.runs).toEqual(['A1', 'B1', 'B2']);
    expect(readGroupRow(local)).toMatchObject({ state: 'parked', parkedCount: 4, code: 'bad' });
    expect(effects(local, 'B')).toEqual(['B1', 'B2']);
    expect(local.telemetry('group-parked')).toHaveLength(1);
    expect(local.telemetry('message-parked').map(({ failure }) => failure.code)).toEqual([
      'bad',
      'behind-parked',
      'behind-parked',
      'behind-parked',
    ]);
  });

  it('is processed in order and reopened when it is released', async () => {
    const behaviour = { runs: [] as string[], bad: new Set(['A1']) };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1', 'A2', 'A3');
    await local.runUntilIdle();

    behaviour.bad.clear();
    await local.queue('orders.fifo').release('A');
    await sendAll(local, 'A4');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(behaviour.runs).toEqual(['A1', 'A1', 'A2', 'A3', 'A4']);
    expect(effects(local)).toEqual(['A1', 'A2', 'A3', 'A4']);
    expect(readGroupRow(local)).toMatchObject({ state: 'open', parkedCount: 0 });
    expect(local.telemetry('group-released')).toMatchObject([{ groupId: 'A', parkedCount: 0 }]);
  });

  it('stays parked with the new reason if a message fails during the release', async () => {
    const behaviour = { runs: [] as string[], bad: new Set(['A1', 'A2']) };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1', 'A2', 'A3');
    await local.runUntilIdle();

    behaviour.bad.delete('A1');
    await local.queue('orders.fifo').release('A');
    await local.runUntilIdle();

    expect(behaviour.runs).toEqual(['A1', 'A1', 'A2']);
    expect(readGroupRow(local)).toMatchObject({
      state: 'parked',
      parkedCount: 2,
      reason: 'A2 is bad',
    });
  });

  it.each([
    ['processes only its first message', {}, ['A1'], ['A1', 'A1']],
    ['drops only its first message', { dropReason: 'wrong customer' }, [], ['A1']],
  ])('%s on request', async (_, overrides, effect, runs) => {
    const behaviour = { runs: [] as string[], bad: new Set(['A1']) };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1', 'A2', 'A3');
    await local.runUntilIdle();

    behaviour.bad.clear();
    await local.queue('orders.fifo').release('A', { messages: 'first', ...overrides });
    await local.runUntilIdle();

    expect(behaviour.runs).toEqual(runs);
    expect(effects(local)).toEqual(effect);
    expect(readGroupRow(local)).toMatchObject({ state: 'parked', parkedCount: 2 });
  });

  it('can be dropped, which keeps its messages with the reason and reopens it', async () => {
    const behaviour = { runs: [] as string[], bad: new Set(['A1']) };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1', 'A2');
    await local.runUntilIdle();

    await local.queue('orders.fifo').release('A', { dropReason: 'sent by mistake' });
    await local.runUntilIdle();
    await sendAll(local, 'A3');
    await local.runUntilIdle();

    expect(behaviour.runs).toEqual(['A1', 'A3']);
    expect(readGroupRow(local)).toMatchObject({ state: 'open', parkedCount: 0 });
    expect(local.telemetry('message-dropped')).toMatchObject([
      { reason: 'sent by mistake' },
      { reason: 'sent by mistake' },
    ]);
    const rows = local.backend.store.query('messages', {
      pk: 'group#orders.fifo#A',
      startAt: 'dropped#',
      limit: 2,
    });
    const dropped: unknown[] = [];
    for await (const { dropReason, record } of rows)
      dropped.push([dropReason, JSON.parse(String(record)).body]);
    expect(dropped).toEqual([
      ['sent by mistake', '"A1"'],
      ['sent by mistake', '"A2"'],
    ]);
  });

  it('ignores a release while it is open', async () => {
    const behaviour = { runs: [] as string[], bad: new Set<string>() };
    await using local = await startOrders(behaviour);

    await local.queue('orders.fifo').release('A');
    await sendAll(local, 'A1');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(behaviour.runs).toEqual(['A1']);
    expect(readGroupRow(local)).toBeUndefined();
  });

  it('can be released several times within the five minutes in which SQS deduplicates', async () => {
    const behaviour = { runs: [] as string[], bad: new Set(['A1', 'A2']) };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1');
    await local.runUntilIdle();
    for (let times = 0; times < 3; times++) {
      await local.queue('orders.fifo').release('A');
      await local.runUntilIdle();
    }
    behaviour.bad.delete('A1');
    await local.queue('orders.fifo').release('A');
    await local.runUntilIdle();
    await sendAll(local, 'A2');
    await local.runUntilIdle();

    expect(behaviour.runs).toEqual(['A1', 'A1', 'A1', 'A1', 'A1', 'A2']);
    expect(readGroupRow(local)).toMatchObject({
      state: 'parked',
      parkedCount: 1,
      reason: 'A2 is bad',
    });
  });

  it('stores a large message in S3, and restores it unchanged', async () => {
    const large = `A${'x'.repeat(900_000)}`;
    const behaviour = { runs: [] as string[], bad: new Set([large]) };
    await using local = await startOrders(behaviour);
    await sendAll(local, large);
    await local.runUntilIdle();

    behaviour.bad.clear();
    await local.queue('orders.fifo').release('A');
    await local.runUntilIdle();

    expect(behaviour.runs.map((body) => body === large)).toEqual([true, true]);
    expect(effects(local)).toHaveLength(1);
    const keys: string[] = [];
    for await (const key of local.backend.bucket.list('parked/')) keys.push(key);
    expect(keys).toEqual([]);
  });

  it('retries its release if the handler hits an outage', async () => {
    const behaviour = {
      runs: [] as string[],
      bad: new Set(['A1']),
      throwOnce: new Map([['A2', outageError('DynamoDB is down')]]),
    };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1', 'A2');
    await local.runUntilIdle();

    behaviour.bad.clear();
    await local.queue('orders.fifo').release('A');
    await local.runUntilIdle();

    expect(behaviour.runs).toEqual(['A1', 'A1', 'A2', 'A2']);
    expect(effects(local)).toEqual(['A1', 'A2']);
    expect(readGroupRow(local)).toMatchObject({ state: 'open', parkedCount: 0 });
  });

  it('continues its release later if the handler returns retryLater', async () => {
    const behaviour = { runs: [] as string[], bad: new Set(['A1']), deferOnce: new Set(['A1']) };
    await using local = await startOrders(behaviour);
    await sendAll(local, 'A1', 'A2');
    await local.runUntilIdle();

    behaviour.bad.clear();
    await local.queue('orders.fifo').release('A');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(behaviour.runs).toEqual(['A1', 'A1', 'A1', 'A2']);
    expect(effects(local)).toEqual(['A1', 'A2']);
  });
});

describe('a release', () => {
  it('continues in the next invocation when its time is up', async () => {
    const behaviour = { runs: [] as string[], bad: new Set(['A0000']), duration: 10_000 };
    await using local = await startOrders(behaviour);
    await sendAll(local, ...createBodies(0, 20));
    await local.runUntilIdle();

    behaviour.bad.clear();
    await local.queue('orders.fifo').release('A');
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(effects(local)).toEqual(createBodies(0, 20));
    expect(readGroupRow(local)).toMatchObject({ state: 'open', parkedCount: 0 });
  });
});
