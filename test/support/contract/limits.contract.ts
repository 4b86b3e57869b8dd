import { runInNewContext } from 'node:vm';
import { describe, expect } from 'vitest';
import type { Row, StoreCondition, StoreWrite } from '../../../lib/core/ports/store.ts';
import type { Json } from '../../../lib/core/values/json.ts';
import { expectDeviations } from './deviations.ts';
import type { StoreFixture } from './store.contract.ts';

type Update = Partial<Extract<StoreWrite, { readonly kind: 'update' }>>;

const nested = (lists: number): Json => (lists === 0 ? 1 : [nested(lists - 1)]);

const present: StoreCondition = { kind: 'present', guard: 'there' };

/**
 * The tests that every store must pass at DynamoDB's limits. They were found by comparing two stores on random
 * calls.
 */
export function limitsContract(
  name: string,
  open: () => Promise<StoreFixture>,
  deviations: readonly string[] = [],
): void {
  const it = expectDeviations(deviations);
  let testCount = 0;
  const setUp = async () => {
    const { store, prefix } = await open();
    testCount += 1;
    const pk = `${prefix}-${testCount}`;
    const put = (fields: Row, sk = 'row', table = 'own'): StoreWrite => ({
      kind: 'put',
      table,
      key: { pk, sk },
      when: [],
      fields,
    });
    const update = (change: Update, sk = 'row'): StoreWrite => ({
      kind: 'update',
      table: 'own',
      key: { pk, sk },
      when: [],
      ...change,
    });
    const read = (sk = 'row') => store.read('own', { pk, sk });
    const querySortKeys = async (query: object) => {
      const found: unknown[] = [];
      for await (const { sk } of store.query('own', { pk, ...query })) found.push(sk);
      return found;
    };
    return { store, pk, put, update, read, querySortKeys };
  };
  const permanentFailure = (code: string) => ({ code, action: 'give-up' });

  describe(`the limits contract for ${name}`, () => {
    it('creates no row for an update that writes no field', async () => {
      const { store, update, read } = await setUp();

      await store.commit([update({ remove: ['a'] })]);
      await store.commit([update({ set: { a: undefined } }, 'empty')]);
      await store.commit([update({}, 'among'), update({ set: { a: 1 } }, 'others')]);

      expect([await read(), await read('empty'), await read('among')]).toEqual([
        undefined,
        undefined,
        undefined,
      ]);
    });

    it('accepts an empty update, alone or in a transaction, and leaves the row unchanged', async () => {
      const { store, pk, put, update, read } = await setUp();
      await store.commit([put({ a: 1 })]);

      const alone = await store.commit([update({ set: { a: undefined } })]);
      const among = await store.commit([update({}), put({}, 'other')]);

      expect(alone).toEqual({ kind: 'committed', row: { pk, sk: 'row', a: 1 } });
      expect(among).toEqual({ kind: 'committed' });
      expect(await read()).toEqual({ pk, sk: 'row', a: 1 });
    });

    it('returns no row for a single check', async () => {
      const { store, pk, put } = await setUp();
      await store.commit([put({ a: 1 })]);
      const key = { pk, sk: 'row' };

      const checked = await store.commit([{ kind: 'check', table: 'own', key, when: [present] }]);

      expect(checked).toEqual({ kind: 'committed' });
    });

    it('returns 1.7e23 as an exact integer from commit and read', async () => {
      const { store, put, read } = await setUp();

      const commit = await store.commit([put({ n: 1.7e23 })]);

      expect(commit).toMatchObject({ row: { n: 17n * 10n ** 22n } });
      expect(await read()).toMatchObject({ n: 17n * 10n ** 22n });
    });

    it('adds in decimals, so that 0.1 and 0.2 are 0.3', async () => {
      const { store, put, update } = await setUp();
      await store.commit([put({ n: 0.1 })]);

      const added = await store.commit([update({ add: { n: 0.2, fresh: 1.7e23 } })]);

      expect(added).toMatchObject({ row: { n: 0.3, fresh: 17n * 10n ** 22n } });
    });

    it('refuses a sum that has more than 38 digits', async () => {
      const { store, put, update } = await setUp();
      await store.commit([put({ n: 10n ** 37n })]);

      await expect(store.commit([update({ add: { n: 0.01 } })])).rejects.toMatchObject(
        permanentFailure('write-invalid'),
      );
    });

    it('refuses to append to a number', async () => {
      const { store, put, update } = await setUp();
      await store.commit([put({ n: 1 })]);

      await expect(store.commit([update({ append: { n: [2] } })])).rejects.toMatchObject(
        permanentFailure('write-invalid'),
      );
    });

    it.each<[string, Update]>([
      ['names a field twice', { set: { a: 1 }, remove: ['a'] }],
      ['changes the key', { set: { sk: 'other' } }],
      [
        'changes more than 200 fields',
        { set: Object.fromEntries(Array.from({ length: 201 }, (_, i) => [`f${i}`, i])) },
      ],
    ])('rejects an update that %s, before it checks conditions', async (_, change) => {
      const { store, update } = await setUp();

      const commit = store.commit([update({ ...change, when: [present] })]);

      await expect(commit).rejects.toMatchObject(permanentFailure('write-invalid'));
    });

    it.each<[string, object]>([
      ['set.at is an instance of Date', { set: { at: new Date(0) } }],
      ['set is an instance of Map', { set: new Map([['a', 1]]) }],
      ['set.list[1] is undefined', { set: { list: [1, undefined] } }],
      ["set.p is a number that DynamoDB can't store", { set: { p: 1e-200 } }],
      ['set[""] is a field whose name is an empty string', { set: { '': 1 } }],
      ['set.counts[""] is a field whose name is an empty string', { set: { counts: { '': 1 } } }],
      ['set.text has half of a character', { set: { text: '😀'.slice(0, 1) } }],
      ['add.n is NaN', { add: { n: Number.NaN } }],
      ['needs a number in the field "n" of "add", got string', { add: { n: '1' } }],
      ['needs an array in the field "list" of "append", got string', { append: { list: 'a' } }],
      ['needs an object in "add"', { add: 1 }],
      ['needs an array of field names in "remove"', { remove: 'a' }],
      ['at most 100 conditions', { when: Array(101).fill(present) }],
    ])('rejects a write before it checks its conditions: %s', async (reason, change) => {
      const { store, update } = await setUp();

      await expect(store.commit([update({ when: [present], ...change })])).rejects.toMatchObject({
        action: 'give-up',
        message: expect.stringContaining(reason),
      });
    });

    it('stores bytes and objects from another realm, as Jest makes them', async () => {
      const { store, put, read } = await setUp();

      await store.commit([
        put(runInNewContext('({ bytes: new Uint8Array([7]), list: [{ a: 1 }] })')),
      ]);

      expect(await read()).toMatchObject({ bytes: new Uint8Array([7]), list: [{ a: 1 }] });
    });

    it('stores sets of strings, numbers and bytes', async () => {
      const { store, put, read } = await setUp();
      const sets = {
        tags: new Set(['a', 'b']),
        nested: { sizes: new Set([1, 2.5]), hashes: new Set([new Uint8Array([7])]) },
      };

      await store.commit([put(sets)]);

      expect(await read()).toEqual(expect.objectContaining(sets));
    });

    it('accepts an update of 200 fields', async () => {
      const { store, update } = await setUp();
      const set = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`field-${i}`, i]));

      expect((await store.commit([update({ set })])).kind).toBe('committed');
    });

    it('rejects a row that is too large, before it checks conditions', async () => {
      const { store, put } = await setUp();
      const write = { ...put({ text: 'x'.repeat(401 * 1024) }), when: [present] };

      await expect(store.commit([write])).rejects.toMatchObject(permanentFailure('row-too-large'));
    });

    it('refuses a commit of more than 4 MB', async () => {
      const { store, put } = await setUp();
      const text = 'x'.repeat(390 * 1024);
      const writes = Array.from({ length: 11 }, (_, i) => put({ text }, `row-${i}`));

      await expect(store.commit(writes)).rejects.toMatchObject(
        permanentFailure('commit-too-large'),
      );
    });

    it('accepts a value inside 31 lists, but not inside 32', async () => {
      const { store, put, read } = await setUp();

      await store.commit([put({ deep: nested(31) })]);

      expect(await read()).toMatchObject({ deep: nested(31) });
      await expect(store.commit([put({ deep: nested(32) })])).rejects.toMatchObject(
        permanentFailure('write-invalid'),
      );
    });

    it('accepts keys of 2,048 and 1,024 bytes, but no longer ones', async () => {
      const { store, put } = await setUp();
      const [longPk, longSk] = ['ü'.repeat(1024), 'ü'.repeat(512)];
      const putWithKey = (pk: string, sk: string): StoreWrite => ({ ...put({}), key: { pk, sk } });

      expect((await store.commit([putWithKey(longPk, longSk)])).kind).toBe('committed');
      for (const write of [putWithKey(`${longPk}x`, 'a'), putWithKey('a', `${longSk}x`)])
        await expect(store.commit([write])).rejects.toMatchObject(permanentFailure('key-too-long'));
    });

    it.each([{ dueKey: '' }, { dueKey: null }, { dueAt: [1] }, { dueAt: '1' }, { group: 1 }])(
      'rejects %j as an index key',
      async (fields) => {
        const { store, put } = await setUp();

        await expect(store.commit([put(fields, 'row', 'jobs')])).rejects.toMatchObject(
          permanentFailure('write-invalid'),
        );
      },
    );

    it('queries all rows for an empty startAt and none for limit 0, and rejects an empty key', async () => {
      const { store, put, querySortKeys } = await setUp();
      for (const sk of ['a', 'b']) await store.commit([put({}, sk)]);

      expect(await querySortKeys({ startAt: '' })).toEqual(['a', 'b']);
      expect(await querySortKeys({ limit: 0 })).toEqual([]);
      await expect(querySortKeys({ pk: '' })).rejects.toMatchObject(permanentFailure('key-empty'));
    });
  });
}
