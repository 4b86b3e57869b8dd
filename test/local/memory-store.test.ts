import { describe, expect, it } from 'vitest';
import type { Key, Row, StoreWrite } from '../../lib/core/ports/store.ts';
import { jobIndexes } from '../../lib/core/stored/names.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';

const limit = 400 * 1024;

const put = (fields: Row, key: Key = { pk: 'a', sk: 'b' }): StoreWrite => ({
  kind: 'put',
  table: 'own',
  key,
  fields,
  when: [],
});

describe('a store in memory', () => {
  it.each<[string, Row]>([
    ['text, by its bytes in UTF-8', { ü: 'ü'.repeat((limit - 8) / 2) }],
    ['bytes', { b: new Uint8Array(limit - 7) }],
    ['numbers, two digits to a byte', { n: 1234567, t: 'x'.repeat(limit - 6 - 1 - 5 - 1) }],
    ['numbers below zero', { n: -123, t: 'x'.repeat(limit - 6 - 1 - 4 - 1) }],
    ['null and booleans', { n: null, y: true, t: 'x'.repeat(limit - 6 - 2 - 2 - 1) }],
    ['lists and maps', { l: [1, { ab: 'c' }], t: 'x'.repeat(limit - 6 - 1 - 14 - 1) }],
  ])('measures a row as DynamoDB does: %s', async (_, fields) => {
    const store = new MemoryStore({ own: {} });

    const atLimit = await store.commit([put(fields)]);
    const beyond = store.commit([put({ ...fields, z: '' })]);

    expect(atLimit.kind).toBe('committed');
    await expect(beyond).rejects.toMatchObject({
      code: 'row-too-large',
      message: `a row can have at most ${limit} bytes, got ${limit + 1}`,
    });
  });

  it('rejects a transaction above 4 MB and writes none of it', async () => {
    const store = new MemoryStore({ own: {} });
    const writes = Array.from({ length: 11 }, (_, i) =>
      put({ text: 'x'.repeat(limit - 100) }, { pk: 'a', sk: `${i}` }),
    );

    await expect(store.commit(writes)).rejects.toMatchObject({ code: 'commit-too-large' });

    expect(store.rawRows('own')).toEqual([]);
    expect((await store.commit(writes.slice(1))).kind).toBe('committed');
  });

  it('adds large integers without losing digits', async () => {
    const store = new MemoryStore({ own: {} });
    const add = (n: number): StoreWrite => ({
      kind: 'update',
      table: 'own',
      key: { pk: 'a', sk: 'row' },
      add: { n },
      when: [],
    });
    await store.commit([add(Number.MAX_SAFE_INTEGER)]);

    const beyond = await store.commit([add(2)]);
    const back = await store.commit([add(-2)]);

    expect(beyond).toMatchObject({ row: { n: 2n ** 53n + 1n } });
    expect(back).toMatchObject({ row: { n: Number.MAX_SAFE_INTEGER } });
  });

  it.each<[string, Partial<Extract<StoreWrite, { kind: 'update' }>>]>([
    ['adds to a string', { add: { text: 1 } }],
    ['appends to a string', { append: { text: [1] } }],
    ['appends to null', { append: { none: [1] } }],
    ['names a field twice', { set: { n: 1 }, remove: ['n'] }],
    ['changes the key', { set: { pk: 'other' } }],
    ['removes the key', { remove: ['sk'] }],
  ])('refuses an update that %s, and changes nothing', async (_, change) => {
    const store = new MemoryStore({ own: {} });
    await store.commit([put({ text: 'x', none: null })]);
    const update: StoreWrite = {
      kind: 'update',
      table: 'own',
      key: { pk: 'a', sk: 'b' },
      when: [],
      ...change,
    };

    const commit = store.commit([put({}, { pk: 'c', sk: 'd' }), update]);

    await expect(commit).rejects.toMatchObject({ code: 'write-invalid', action: 'give-up' });
    expect(store.rawRows('own')).toEqual([{ pk: 'a', sk: 'b', text: 'x', none: null }]);
  });

  it('does not offer "set" for a stored string, because that would replace a balance by the added amount', async () => {
    const store = new MemoryStore({ own: {} });
    await store.commit([put({ cents: '100' })]);
    const key = { pk: 'a', sk: 'b' };

    const commit = store.commit([
      { kind: 'update', table: 'own', key, when: [], add: { cents: 5 } },
    ]);

    await expect(commit).rejects.toThrow(/Correct the stored value first$/);
  });

  it('reports a failed condition before an invalid update', async () => {
    const store = new MemoryStore({ own: {} });
    await store.commit([put({ text: 'x' })]);

    const commit = await store.commit([
      {
        kind: 'update',
        table: 'own',
        key: { pk: 'a', sk: 'b' },
        add: { text: 1 },
        when: [{ kind: 'absent', guard: 'once' }],
      },
    ]);

    expect(commit).toMatchObject({ kind: 'refused', index: 0 });
  });

  it('returns copies of its rows', async () => {
    const store = new MemoryStore({ own: {} });
    await store.commit([put({ list: [1] })]);

    const rows = [store.peek('own', { pk: 'a', sk: 'b' }) ?? {}];
    for await (const row of store.scan('own')) rows.push(row);
    for (const row of rows) (row['list'] as unknown[]).push(2);

    expect(store.rawRows('own')).toMatchObject([{ list: [1] }]);
  });

  it('keeps expired rows until they are deleted, and reads the TTL as seconds', async () => {
    const store = new MemoryStore({ own: { ttl: 'ttl' }, other: {} });
    const expiring = (sk: string, ttl: string | number) => put({ ttl }, { pk: 'a', sk });
    await store.commit([
      expiring('over', 1_790_000_000),
      expiring('later', 1_790_000_001),
      expiring('milliseconds', 1_790_000_000_000),
      expiring('text', '1'),
      { ...expiring('elsewhere', 1), table: 'other' },
    ]);
    expect(store.rawRows('own')).toHaveLength(4);

    store.deleteExpired(1_790_000_000);

    expect(store.rawRows('own').map(({ sk }) => sk)).toEqual(['later', 'milliseconds', 'text']);
    expect(store.rawRows('other')).toHaveLength(1);
  });

  it('knows the first row of each partition of an index', async () => {
    const store = new MemoryStore({ own: { indexes: jobIndexes } });
    const due = (sk: string, dueKey: string, dueAt: number) =>
      put({ dueKey, dueAt }, { pk: 'a', sk });
    await store.commit([due('late', 'x', 10), due('soon', 'x', 9), due('alone', 'y', 20)]);
    const listFirst = () => store.firstIndexRows('own', 'due').map(({ sk }) => sk);
    const before = listFirst();

    await store.commit([due('soon', 'x', 11), put({}, { pk: 'a', sk: 'alone' })]);

    expect([before, listFirst()]).toEqual([['soon', 'alone'], ['late']]);
  });

  it('answers from old indexes until the last of their pauses has ended', async () => {
    const store = new MemoryStore({ own: { indexes: jobIndexes } });
    const readTimes = async () =>
      (await Array.fromAsync(store.query('own', { pk: 'x', index: 'due' }))).map(
        ({ dueAt }) => dueAt,
      );
    await store.commit([put({ dueKey: 'x', dueAt: 1 })]);
    const endFirst = store.pauseIndexes();
    const endSecond = store.pauseIndexes();

    await store.commit([put({ dueKey: 'x', dueAt: 2 })]);
    endFirst();
    const whilePaused = await readTimes();
    endSecond();

    expect([whilePaused, await readTimes()]).toEqual([[1], [2]]);
  });

  it('refuses an index that its table does not have', async () => {
    const store = new MemoryStore({ own: {} });
    const rows = store.query('own', { pk: 'a', index: 'nowhere' })[Symbol.asyncIterator]();

    await expect(rows.next()).rejects.toMatchObject({ code: 'index-unknown' });
  });
});
