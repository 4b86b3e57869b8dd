import { describe, expect, it } from 'vitest';
import { parseGroupId } from '../../lib/core/ids.ts';
import { fifoHandler, hours, minutes, seconds } from '../../lib/index.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import type { Row } from '../../lib/ports/store.ts';
import {
  contextWithoutDeadline,
  failedIds,
  QueueBackend,
  sqsRecord,
} from '../support/sqs-events.ts';
import { effects, type Orders, readGroupRow, sendAll, startOrders } from './parking-queue.ts';

const pk = 'group#orders.fifo#A';
const dropReason = 'sent by mistake';

/** Parks group A with three messages. `A1` fails until it is removed from `bad`. */
async function startParked() {
  const behaviour = { runs: [] as string[], bad: new Set(['A1']) };
  const local = await startOrders(behaviour, { workers: 1 });
  await sendAll(local, 'A1', 'A2', 'A3');
  await local.runUntilIdle();
  return { ...local, ...behaviour, orders: local.queue('orders.fifo') };
}

async function listRows({ backend }: Orders, prefix: string): Promise<Row[]> {
  const rows: Row[] = [];
  for await (const row of backend.store.query('messages', { pk }))
    if (String(row['sk']).startsWith(prefix)) rows.push(row);
  return rows;
}

/** Changes the first row with this prefix, and returns its sort key. `undefined` removes a field. */
async function changeRow(local: Orders, prefix: string, changes: Row): Promise<string> {
  const [{ pk: _, sk, ...row } = {}] = await listRows(local, prefix);
  const key = { pk, sk: String(sk) };
  const fields = { ...row, ...changes };
  await local.backend.store.commit([{ table: 'messages', key, when: [], kind: 'put', fields }]);
  return key.sk;
}

async function forgeRelease({ backend }: Orders, attribute: string): Promise<void> {
  const attributes = { 'lanekeeper-release': attribute };
  const message = { id: 'forged', groupId: parseGroupId('A'), body: '"A9"', attributes };
  await backend.sender.send('arn:aws:sqs:local:000000000000:orders.fifo', [message]);
}

describe('a release message', () => {
  it.each([
    ['asks to drop', '{"dropReason":"bye"}'],
    ['asks to process', '{"messages":"all"}'],
    ['names an unknown request', '01KDVDNA000000000000000000'],
    ['is too long for a key', 'X'.repeat(2_000)],
  ])('that no operator requested changes nothing if it %s', async (_, attribute) => {
    await using local = await startParked();
    const before = await listRows(local, '');

    await forgeRelease(local, attribute);
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });

    expect(await listRows(local, '')).toEqual(before);
    expect(local.runs).toEqual(['A1']);
    expect(local.telemetry('release-ignored')).toMatchObject([{ reason: 'unknown-request' }]);
  });

  it('has no effect when it is delivered again after its release has ended', async () => {
    await using local = await startParked();

    local.faults.deliverTwice('orders.fifo');
    await local.orders.release('A');
    await local.runUntilIdle();

    expect(local.runs).toEqual(['A1', 'A1']);
    expect(await listRows(local, 'release#')).toEqual([]);
  });

  it('drops nothing if the group was reopened and parked again since the request', async () => {
    await using local = await startParked();
    local.bad.clear();
    local.bad.add('A4');

    await local.orders.release('A');
    await sendAll(local, 'A4');
    await local.orders.release('A', { dropReason });
    await local.runUntilIdle();

    expect(readGroupRow(local)).toMatchObject({ parkedCount: 1, reason: 'A4 is bad' });
    expect(local.telemetry('release-ignored')).toMatchObject([{ reason: 'already-released' }]);
  });

  it.each(['table', 'backend'])('never reaches a handler that has no %s', async (missing) => {
    const backend = Object.assign(new QueueBackend(), { store: new MemoryStore({}) });
    const runs: string[] = [];
    const settings = {
      parse: String,
      observe: backend.observe,
      async handle({ id }: { id: string }) {
        runs.push(id);
      },
    };
    const handler = missing === 'table' ? fifoHandler(settings, backend) : fifoHandler(settings);
    const messageAttributes = { 'lanekeeper-release': { dataType: 'String', stringValue: 'R1' } };
    const Records = [{ ...sqsRecord('A1'), messageAttributes }, sqsRecord('A2')];

    expect(failedIds(await handler({ Records }, contextWithoutDeadline))).toEqual([]);

    expect(runs).toEqual(['A2']);
    expect(backend.telemetry[0]).toMatchObject({ kind: 'release-ignored', reason: 'no-table' });
  });

  it('gets past the messages that wait in the queue because their group is full', async () => {
    await using local = await startParked();
    await changeRow(local, 'state', { parkedCount: 10_000 });
    await sendAll(local, 'A4', 'A5');
    await local.clock.advance(minutes(20));
    expect(local.orders.waiting()).toHaveLength(2);

    local.bad.clear();
    await local.orders.release('A');
    await local.runUntilIdle({ timeout: minutes(16) });

    expect(effects(local)).toEqual(['A1', 'A2', 'A3', 'A4', 'A5']);
  });
});

describe.each([
  ['drop', { dropReason }, 'message-dropped'],
  ['process', {}, 'message-done'],
] as const)('a request to %s the first message', (_, request, kind) => {
  it('removes and reports one message if the response to its removal is lost', async () => {
    await using local = await startParked();
    const [first] = await listRows(local, 'parked#');
    local.bad.clear();

    const worker = local.faults.freeze({ at: 'commit', when: 'before', nth: 2 });
    await local.orders.release('A', { messages: 'first', ...request });
    await local.clock.advance(seconds(1));
    local.faults.loseResponse('commit');
    worker.thaw();
    await local.runUntilIdle();

    expect(local.telemetry('response-lost')).toHaveLength(1);
    expect(readGroupRow(local)).toMatchObject({ parkedCount: 2 });
    const reports = local
      .telemetry(kind)
      .filter((event) => event.messageId === first?.['messageId']);
    expect(reports).toHaveLength(1);
  });

  it('removes one message if its worker crashes after the removal', async () => {
    await using local = await startParked();
    local.bad.clear();

    local.faults.crash({ at: 'commit', when: 'after', nth: 2 });
    await local.orders.release('A', { messages: 'first', ...request });
    await local.runUntilIdle();

    expect(local.triggeredFaults()).toHaveLength(1);
    expect(readGroupRow(local)).toMatchObject({ parkedCount: 2 });
  });
});

describe('a parked message that fails again', () => {
  it('counts each attempt', async () => {
    await using local = await startParked();

    for (let releases = 0; releases < 3; releases++) await local.orders.release('A');
    await local.runUntilIdle();

    expect(local.telemetry('message-failed').map(({ attempt }) => attempt)).toEqual([2, 3, 4]);
    expect((await listRows(local, 'parked#')).map((row) => row['attempts'])).toEqual([4, 0, 0]);
  });
});

describe('a malformed row', () => {
  it.each<Row>([{ state: 'Parked' }, { epoch: undefined }, { epoch: '1' }, { parkedCount: null }])(
    'of a group holds only that group until it is repaired, and is reported once with its key: %o',
    async (changes) => {
      await using local = await startParked();
      await changeRow(local, 'state', changes);

      await sendAll(local, 'A4', 'B1');
      await local.clock.advance(hours(2));
      expect(local.runs).toEqual(['A1', 'B1']);
      expect(local.telemetry('message-failed')).toMatchObject([
        { failure: { code: 'group-malformed', message: expect.stringContaining(pk) } },
      ]);

      await changeRow(local, 'state', { state: 'parked', epoch: 1, parkedCount: 3 });
      local.bad.clear();
      await local.orders.release('A');
      await local.runUntilIdle();
      expect(effects(local)).toEqual(['A1', 'A2', 'A3', 'A4']);
    },
  );

  it.each<Row>([
    { record: 'secret' },
    { record: '{}', attempts: 'many', parkedAt: undefined, sequenceNumber: undefined },
  ])('of a message ends the release with its key, and can be dropped: %o', async (changes) => {
    await using local = await startParked();
    const sk = await changeRow(local, 'parked#', changes);

    await local.orders.release('A');
    expect(await local.runUntilIdle({ timeout: minutes(1) })).toEqual({ kind: 'idle' });
    expect(readGroupRow(local)).toMatchObject({
      code: 'parked-message-malformed',
      reason: expect.stringContaining(sk),
    });

    await local.orders.release('A', { messages: 'first', dropReason });
    await local.orders.release('A');
    await local.runUntilIdle();
    expect(effects(local)).toEqual(['A2', 'A3']);
    expect(local.telemetry('message-failed')).toHaveLength(1);
  });

  it('of a request for the first message drops none if it doesn’t name one', async () => {
    await using local = await startParked();

    await local.orders.release('A', { messages: 'first', dropReason });
    await changeRow(local, 'release#', { sequenceNumber: undefined });
    await local.runUntilIdle();

    expect(readGroupRow(local)).toMatchObject({ parkedCount: 3 });
  });

  it('with too high a count ends the release, and says how to reopen the group', async () => {
    await using local = await startParked();
    await changeRow(local, 'state', { parkedCount: 4 });
    local.bad.clear();

    await local.orders.release('A');

    expect(await local.runUntilIdle({ timeout: minutes(1) })).toEqual({ kind: 'idle' });
    expect(readGroupRow(local)).toMatchObject({ state: 'parked', code: 'group-inconsistent' });
  });
});
