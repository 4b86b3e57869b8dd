import { describe, expect, it } from 'vitest';
import { permanent } from '../../lib/core/failure.ts';
import { tables } from '../../lib/core/resources.ts';
import type { Instant } from '../../lib/core/time.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import type { Row, Write } from '../../lib/ports/store.ts';
import type { ParkedMessage } from '../../lib/queue/parked-group.ts';
import {
  buildAppendMessageWrites,
  buildParkGroupWrites,
  groupKey,
  parkedPrefix,
  parseGroup,
  parseParkedGroup,
  parseParkedMessage,
} from '../../lib/queue/parked-group.ts';
import {
  buildClaimGroupWrite,
  buildDropMessageWrites,
  buildRemoveMessageWrites,
  buildReopenGroupWrites,
  buildSetAttemptsWrite,
  buildUpdateReasonWrite,
} from '../../lib/queue/release-writes.ts';
import { guardContract } from '../contract/guard.contract.ts';

const location = { queue: 'orders.fifo', groupId: 'A' };
const now = 1_000 as Instant;
const failure = permanent('bad', 'it is bad');
const message = (n: number): ParkedMessage => ({
  messageId: `m-${n}`,
  sequenceNumber: String(n).padStart(20, '0'),
  record: '{}',
  attempts: 1,
  parkedAt: now,
});

const open = { state: 'open', parkedCount: 0, epoch: 7 };
const parked = { state: 'parked', parkedCount: 1, epoch: 7 };
const empty = { ...parked, parkedCount: 0 };

const parkedAtEpoch = (epoch: number) => parseGroup(location, { ...parked, epoch });
const parkedGuards = {
  on: [parked],
  refused: { 'group-state': { ...parked, state: 'open' }, 'group-epoch': { ...parked, epoch: 8 } },
};
const buildParkWrites = (row: Row | undefined) =>
  buildParkGroupWrites(parseGroup(location, row), message(1), failure);

guardContract('parking an open group', {
  write: () => buildParkWrites(open)[1],
  on: [open],
  refused: { 'group-state': { ...open, state: 'parked' }, 'group-epoch': { ...open, epoch: 8 } },
});
guardContract('parking a group for the first time', {
  write: () => buildParkWrites(undefined)[1],
  on: [undefined],
  refused: { 'group-absent': open },
});
guardContract('storing a message behind a parked one', {
  write: () => buildAppendMessageWrites(parseGroup(location, parked), message(2))[1],
  ...parkedGuards,
});
guardContract('claiming a parked group', {
  write: () => buildClaimGroupWrite(parseGroup(location, parked)),
  ...parkedGuards,
});
guardContract('lowering the count of parked messages', {
  write: () => buildRemoveMessageWrites(parkedAtEpoch(7), message(1))[1],
  ...parkedGuards,
});
guardContract('updating the reason of a parked group', {
  write: () => buildUpdateReasonWrite(parkedAtEpoch(7), failure),
  ...parkedGuards,
});
guardContract('reopening a group', {
  write: () => buildReopenGroupWrites(parkedAtEpoch(7), now)[0],
  on: [empty],
  refused: {
    'group-state': { ...empty, state: 'open' },
    'group-epoch': { ...empty, epoch: 8 },
    'group-empty': parked,
  },
});
guardContract('storing a parked message', {
  write: () => buildParkWrites(open)[0],
  on: [undefined],
  refused: { 'parked-row': { messageId: 'm-1' } },
});
guardContract('counting an attempt of a parked message', {
  write: () => buildSetAttemptsWrite(parkedAtEpoch(7), message(1), 2),
  on: [{ messageId: 'm-1' }],
  refused: { 'parked-row': undefined },
});
guardContract('removing a parked message', {
  write: () => buildRemoveMessageWrites(parkedAtEpoch(7), message(1))[0],
  on: [{ messageId: 'm-1' }],
  refused: { 'parked-row': undefined },
});

/** Creates a store with the group's row and this many parked messages, numbered from 1. */
async function storeWith(group: Row | undefined, parked = 0) {
  const store = new MemoryStore({ [tables.messages]: {} });
  const put = (key: Write['key'], fields: Row) =>
    store.commit([{ table: tables.messages, key, when: [], kind: 'put', fields }]);
  if (group !== undefined) await put(groupKey(location), group);
  for (let n = 1; n <= parked; n++) {
    const [row] = buildAppendMessageWrites(parseGroup(location, undefined), message(n));
    if (row !== undefined) await store.commit([row]);
  }
  return {
    commit: (writes: Write | readonly Write[]) => store.commit([writes].flat()),
    row: () => store.peek(tables.messages, groupKey(location)),
    group: () => parseGroup(location, store.peek(tables.messages, groupKey(location))),
    all: () => store.all(tables.messages),
    rows: () =>
      store.all(tables.messages).flatMap((row) => parseParkedMessage(row)?.messageId ?? []),
    /** The first parked message, as a release finds it. */
    first: async () => {
      const { pk } = groupKey(location);
      for await (const row of store.query(tables.messages, { pk, startAt: parkedPrefix, limit: 1 }))
        return parseParkedMessage(row);
      return undefined;
    },
  };
}

describe('a group’s row', () => {
  it('says why it is parked and since when, and expires only after it is reopened', async () => {
    const store = await storeWith({ ...open, ttl: 1 });
    const row = { pk: 'group#orders.fifo#A', sk: 'state', ...location };

    await store.commit(buildParkWrites(open));
    const first = { code: 'bad', reason: 'it is bad', parkedAt: now };
    expect(store.row()).toEqual({ ...row, ...parked, ...first, epoch: 8 });

    const worse = permanent('worse', 'it is worse');
    await store.commit(buildUpdateReasonWrite(parkedAtEpoch(8), worse));
    expect(store.row()).toMatchObject({ code: 'worse', reason: 'it is worse' });

    await store.commit(buildRemoveMessageWrites(parkedAtEpoch(8), message(1)));
    await store.commit(buildReopenGroupWrites(parkedAtEpoch(8), 3_000 as Instant));
    expect(store.row()).toEqual({
      ...row,
      ...open,
      epoch: 9,
      ttl: 3 + 36 * 86_400,
    });
    expect(store.group()).toEqual({ ...open, epoch: 9, ...location });
  });

  it('may be missing, which means that the group is open', () => {
    expect(parseGroup(location, undefined)).toEqual({
      state: 'open',
      parkedCount: 0,
      epoch: 0,
      ...location,
    });
  });

  it('stays small whatever was thrown', async () => {
    const store = await storeWith(parked);
    const long = permanent('c'.repeat(9_000), 'm'.repeat(9_000));

    await store.commit(buildUpdateReasonWrite(parkedAtEpoch(7), long));

    expect(store.row()).toMatchObject({ code: 'c'.repeat(128), reason: 'm'.repeat(1_000) });
  });

  it('counts a message once, even if it is stored twice', async () => {
    const store = await storeWith(open);
    await store.commit(buildParkWrites(open));
    const buildAppendWrites = () => buildAppendMessageWrites(store.group(), message(2));
    await store.commit(buildAppendWrites());

    expect(await store.commit(buildAppendWrites())).toMatchObject({ kind: 'refused', index: 0 });
    expect(store.group()).toMatchObject({ state: 'parked', parkedCount: 2, epoch: 8 });
    expect(store.rows()).toEqual(['m-1', 'm-2']);
  });

  it('lowers its count once, even if a message is removed twice', async () => {
    const store = await storeWith({ ...parked, parkedCount: 2 }, 2);
    await store.commit(buildRemoveMessageWrites(parkedAtEpoch(7), message(1)));

    expect(
      await store.commit(buildRemoveMessageWrites(parkedAtEpoch(7), message(1))),
    ).toMatchObject({
      kind: 'refused',
      index: 0,
    });
    expect(store.group().parkedCount).toBe(1);
    expect(store.rows()).toEqual(['m-2']);
  });

  it('gets a new epoch when the group is parked, claimed and reopened', async () => {
    const store = await storeWith(undefined);
    const epochs: number[] = [];
    const commitAndRecordEpoch = async (writes: Write | readonly Write[]) => {
      await store.commit(writes);
      epochs.push(store.group().epoch);
    };

    await commitAndRecordEpoch(buildParkGroupWrites(store.group(), message(1), failure));
    await commitAndRecordEpoch(buildClaimGroupWrite(store.group()));
    await commitAndRecordEpoch(buildRemoveMessageWrites(store.group(), message(1)));
    await commitAndRecordEpoch(buildReopenGroupWrites(store.group(), now));

    expect(epochs).toEqual([1, 2, 2, 3]);
  });
});

describe('a parked message', () => {
  const { record: _, ...bare } = message(1);

  it.each<[string, ParkedMessage]>([
    ['with its record', message(1)],
    ['with the S3 key of its record', { ...bare, recordKey: 'parked/m-1' }],
  ])('is read back as it was stored, %s', async (_, parkedMessage) => {
    const store = await storeWith(parked);

    await store.commit(buildAppendMessageWrites(store.group(), parkedMessage));

    expect(await store.first()).toStrictEqual(parkedMessage);
    const [write] = buildAppendMessageWrites(store.group(), parkedMessage);
    expect(write).toMatchObject({ kind: 'put', key: { sk: `parked#${'1'.padStart(39, '0')}` } });
    expect(Object.keys(write?.kind === 'put' ? write.fields : {}).sort()).toEqual(
      Object.keys(parkedMessage).sort(),
    );
  });

  it('is sorted by its sequence number, however many digits that has', async () => {
    const store = await storeWith(parked);
    for (const sequenceNumber of ['10', '9'])
      await store.commit(
        buildAppendMessageWrites(store.group(), { ...message(1), sequenceNumber }),
      );

    expect(await store.first()).toMatchObject({ sequenceNumber: '9' });
  });

  it('that is dropped leaves its group, and is kept with the reason for 36 days', async () => {
    const store = await storeWith(parked, 1);

    await store.commit(
      buildDropMessageWrites(parkedAtEpoch(7), {
        ...message(1),
        dropReason: 'a test order',
        droppedAt: now,
      }),
    );

    expect(store.group().parkedCount).toBe(0);
    expect(await store.first()).toBeUndefined();
    expect(store.rows()).toEqual([]);
    expect(store.all()).toContainEqual({
      pk: 'group#orders.fifo#A',
      sk: `dropped#${'1'.padStart(39, '0')}`,
      ...message(1),
      dropReason: 'a test order',
      droppedAt: now,
      ttl: 1 + 36 * 86_400,
    });
  });

  it('is not confused with the row of its group', () => {
    expect(parseParkedMessage(parked)).toBeUndefined();
  });
});

const row = {
  pk: 'group#orders.fifo#A',
  sk: 'state',
  state: 'parked',
  queue: 'orders.fifo',
  groupId: 'A',
  parkedCount: 3,
  parkedAt: 1_000,
  code: 'bad',
  reason: 'it is bad',
};

describe('the row of a parked group', () => {
  it('shows the queue, group, count, time and reason', () => {
    expect(parseParkedGroup(row)).toEqual({
      queue: 'orders.fifo',
      groupId: 'A',
      parkedCount: 3,
      parkedAt: 1_000,
      code: 'bad',
      reason: 'it is bad',
    });
  });

  it('has an empty reason if none is stored', () => {
    const { code: _, reason: __, ...bare } = row;

    expect(parseParkedGroup(bare)).toMatchObject({ code: '', reason: '' });
  });

  it.each([
    ['an open group', { state: 'open' }],
    ['a parked message', { sk: 'parked#7' }],
  ])('is not confused with that of %s', (_, other) => {
    expect(parseParkedGroup({ ...row, ...other })).toBeUndefined();
  });
});
