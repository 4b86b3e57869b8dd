import { describe, expect, it } from 'vitest';
import type { Key, Row, Store, StoreCondition, StoreWrite } from '../../../lib/core/ports/store.ts';
import { LongDecimal } from '../../../lib/core/values/dynamodb-number.ts';

/** A store with the tables `own` and `jobs`. The second has the indexes of `jobIndexes`. */
export interface StoreFixture {
  readonly store: Store;
  /** A key prefix that no other suite uses. */
  readonly prefix: string;
}

/** The tests that every {@link Store} must pass. Each test uses its own keys. */
export function storeContract(name: string, open: () => Promise<StoreFixture>): void {
  let testCount = 0;
  const setUp = async () => {
    const { store, prefix } = await open();
    testCount += 1;
    const pk = `${prefix}-${testCount}`;
    const key = (sk = 'row'): Key => ({ pk, sk });
    const put = (fields: Row, sk?: string, when: readonly StoreCondition[] = []): StoreWrite => ({
      kind: 'put',
      table: 'own',
      key: key(sk),
      fields,
      when,
    });
    const update = (
      change: Partial<Extract<StoreWrite, { kind: 'update' }>>,
      sk?: string,
    ): StoreWrite => ({
      kind: 'update',
      table: 'own',
      key: key(sk),
      when: [],
      ...change,
    });
    const read = (sk?: string) => store.read('own', key(sk));
    return { store, pk, key, put, update, read };
  };

  describe(`the store contract for ${name}`, () => {
    it('reads a row with its key, and undefined for a missing row', async () => {
      const { store, put, read, key } = await setUp();
      await store.commit([
        put({
          text: 'ü',
          number: 1.5,
          yes: true,
          none: null,
          list: [1, 'a'],
          map: { a: { b: 2 } },
        }),
      ]);

      expect(await read()).toEqual({
        ...key(),
        text: 'ü',
        number: 1.5,
        yes: true,
        none: null,
        list: [1, 'a'],
        map: { a: { b: 2 } },
      });
      expect(await read('other')).toBeUndefined();
    });

    it('preserves bytes, and integers beyond 2^53', async () => {
      const { store, put, read } = await setUp();
      await store.commit([
        put({ big: 2n ** 63n, safe: Number.MAX_SAFE_INTEGER, bytes: new Uint8Array([0, 255]) }),
      ]);

      const row = (await read()) ?? {};

      expect(row).toMatchObject({ big: 2n ** 63n, safe: Number.MAX_SAFE_INTEGER });
      expect([...(row['bytes'] as Uint8Array)]).toEqual([0, 255]);
    });

    it.each([2 ** 53, -(2 ** 60), 1e17])(
      'returns %d inside a list or map as a number, never as a bigint',
      async (n) => {
        const { store, put, read } = await setUp();
        await store.commit([put({ list: [n, [n]], map: { n, inner: [{ n }] } })]);

        expect(await read()).toMatchObject({ list: [n, [n]], map: { n, inner: [{ n }] } });
      },
    );

    it('preserves every digit of a number inside a list or map', async () => {
      const { store, put, read } = await setUp();
      const numbers = {
        id: 76561198012345679n,
        rate: new LongDecimal('0.12345678901234567890123'),
      };
      await store.commit([put({ ...numbers, list: [numbers] })]);

      expect(await read()).toMatchObject({ ...numbers, list: [numbers] });
    });

    it('adds and compares decimals without rounding them', async () => {
      const { store, put, update, read } = await setUp();
      const when = [{ kind: 'greater', field: 'sum', value: 1, guard: 'sum' } as const];
      await store.commit([put({ sum: 1 })]);
      await store.commit([update({ add: { sum: 1e-20 } })]);
      await store.commit([update({ add: { sum: 1 }, when })]);

      expect(String((await read())?.['sum'])).toBe('2.00000000000000000001');
    });

    it('omits undefined fields, and shares no objects with its caller', async () => {
      const { store, put, read } = await setUp();
      const list = [{ n: 1 }];
      await store.commit([put({ none: undefined, list })]);
      list.push({ n: 2 });

      const row = (await read()) ?? {};

      expect(row).not.toHaveProperty('none');
      expect(row['list']).toEqual([{ n: 1 }]);
      (row['list'] as unknown[]).push('mine');
      expect((await read())?.['list']).toEqual([{ n: 1 }]);
    });

    it('returns the new row after a single write', async () => {
      const { store, put, update, key } = await setUp();
      await store.commit([put({ a: 1, b: 2, list: ['x'] })]);

      const commit = await store.commit([
        update({
          set: { c: 3 },
          add: { a: 10, fresh: -1 },
          remove: ['b'],
          append: { list: ['y', 'z'], other: [1] },
        }),
      ]);

      expect(commit).toEqual({
        kind: 'committed',
        row: { ...key(), a: 11, c: 3, fresh: -1, list: ['x', 'y', 'z'], other: [1] },
      });
    });

    it('creates a missing row by an update, unless a condition requires the row', async () => {
      const { store, update, read } = await setUp();
      const guarded = { set: { a: 1 }, when: [{ kind: 'present' as const, guard: 'there' }] };

      const refused = await store.commit([update(guarded)]);
      const created = await store.commit([update({ set: { a: 1 } }, 'free')]);

      expect(refused).toEqual({ kind: 'refused', index: 0 });
      expect(await read()).toBeUndefined();
      expect(created).toMatchObject({ kind: 'committed', row: { a: 1 } });
    });

    it.each<[string, StoreCondition, boolean]>([
      ['equals, which holds', { kind: 'equals', field: 'n', value: 2, guard: 'w' }, true],
      ['equals, which fails', { kind: 'equals', field: 'n', value: 3, guard: 'w' }, false],
      ['equals, of another type', { kind: 'equals', field: 'n', value: '2', guard: 'w' }, false],
      ['equals, of a missing field', { kind: 'equals', field: 'x', value: 2, guard: 'w' }, false],
      ['less, which holds', { kind: 'less', field: 'n', value: 3, guard: 'w' }, true],
      ['less, of an equal value', { kind: 'less', field: 'n', value: 2, guard: 'w' }, false],
      ['less, of a missing field', { kind: 'less', field: 'x', value: 3, guard: 'w' }, false],
      ['less, of another type', { kind: 'less', field: 's', value: 3, guard: 'w' }, false],
      ['greater, which holds', { kind: 'greater', field: 'n', value: 1, guard: 'w' }, true],
      ['greater, of an equal value', { kind: 'greater', field: 'n', value: 2, guard: 'w' }, false],
      [
        'greater, of texts by their bytes',
        { kind: 'greater', field: 's', value: 'Z', guard: 'w' },
        true,
      ],
      ['present, which holds', { kind: 'present', field: 'n', guard: 'w' }, true],
      ['present, which fails', { kind: 'present', field: 'x', guard: 'w' }, false],
      ['absent, which holds', { kind: 'absent', field: 'x', guard: 'w' }, true],
      ['absent, which fails', { kind: 'absent', field: 'n', guard: 'w' }, false],
      ['a present row', { kind: 'present', guard: 'w' }, true],
      ['an absent row', { kind: 'absent', guard: 'w' }, false],
      [
        'any, with an alternative that holds',
        {
          kind: 'any',
          guard: 'w',
          alternatives: [
            [{ kind: 'equals', field: 'n', value: 9, guard: 'w' }],
            [
              { kind: 'equals', field: 'n', value: 2, guard: 'w' },
              { kind: 'present', field: 's', guard: 'w' },
            ],
          ],
        },
        true,
      ],
      [
        'any, with an alternative that holds only in part',
        {
          kind: 'any',
          guard: 'w',
          alternatives: [
            [
              { kind: 'equals', field: 'n', value: 2, guard: 'w' },
              { kind: 'absent', field: 's', guard: 'w' },
            ],
          ],
        },
        false,
      ],
      ['any without alternatives', { kind: 'any', guard: 'w', alternatives: [] }, false],
      ['any with an empty list', { kind: 'any', guard: 'w', alternatives: [[]] }, true],
    ])('evaluates a condition: %s', async (_, condition, holds) => {
      const { store, put, update, key } = await setUp();
      await store.commit([put({ n: 2, s: 'a' })]);

      const commit = await store.commit([update({ set: { m: 1 }, when: [condition] })]);

      expect(commit).toEqual(
        holds
          ? { kind: 'committed', row: { ...key(), n: 2, s: 'a', m: 1 } }
          : { kind: 'refused', index: 0, row: { ...key(), n: 2, s: 'a' } },
      );
    });

    it.each<[string, StoreCondition, boolean]>([
      [
        'greater',
        { kind: 'greater', field: 'n', value: Number.MAX_SAFE_INTEGER, guard: 'w' },
        true,
      ],
      ['less', { kind: 'less', field: 'n', value: Number.MAX_SAFE_INTEGER, guard: 'w' }, false],
      ['equal', { kind: 'equals', field: 'n', value: Number.MAX_SAFE_INTEGER, guard: 'w' }, false],
    ])('compares an integer beyond 2^53 by its value: %s', async (_, condition, holds) => {
      const { store, put, update } = await setUp();
      await store.commit([put({ n: 2n ** 53n + 1n })]);

      const commit = await store.commit([update({ set: { m: 1 }, when: [condition] })]);

      expect(commit.kind).toBe(holds ? 'committed' : 'refused');
    });

    it('leaves the row unchanged unless all conditions hold', async () => {
      const { store, put, update, read } = await setUp();
      await store.commit([put({ n: 1, s: 'a' })]);

      const commit = await store.commit([
        update({
          set: { n: 2 },
          when: [
            { kind: 'equals', field: 'n', value: 1, guard: 'first' },
            { kind: 'equals', field: 's', value: 'b', guard: 'second' },
          ],
        }),
      ]);

      expect(commit).toMatchObject({ kind: 'refused', index: 0, row: { n: 1, s: 'a' } });
      expect(await read()).toMatchObject({ n: 1, s: 'a' });
    });

    it('keeps a field that an update sets to undefined', async () => {
      const { store, put, update, read, key } = await setUp();
      await store.commit([put({ a: 1 })]);

      await store.commit([update({ set: { a: undefined, b: 2, c: undefined } })]);

      expect(await read()).toEqual({ ...key(), a: 1, b: 2 });
    });

    it('replaces all fields of a row with a put', async () => {
      const { store, put, read, key } = await setUp();
      await store.commit([put({ a: 1, b: 2 })]);

      const commit = await store.commit([put({ c: 3 })]);

      expect(commit).toEqual({ kind: 'committed', row: { ...key(), c: 3 } });
      expect(await read()).toEqual({ ...key(), c: 3 });
    });

    it('writes nothing if one row of a transaction is too large', async () => {
      const { store, put, read } = await setUp();

      const commit = store.commit([put({}, 'small'), put({ text: 'x'.repeat(401 * 1024) }, 'big')]);

      await expect(commit).rejects.toMatchObject({ code: 'row-too-large' });
      expect(await read('small')).toBeUndefined();
    });

    it('writes all or nothing, and returns the first refused write with its row', async () => {
      const { store, put, update, key, read } = await setUp();
      await store.commit([put({ n: 1 }, 'b')]);
      const never: StoreCondition = { kind: 'equals', field: 'n', value: 9, guard: 'never' };

      const refused = await store.commit([
        put({}, 'a'),
        { kind: 'check', table: 'own', key: key('b'), when: [never] },
        update({ set: { x: 1 }, when: [never] }, 'c'),
      ]);
      const committed = await store.commit([
        put({}, 'a'),
        { kind: 'check', table: 'own', key: key('b'), when: [{ ...never, value: 1 }] },
        { kind: 'delete', table: 'own', key: key('d'), when: [] },
      ]);

      expect(refused).toEqual({ kind: 'refused', index: 1, row: { ...key('b'), n: 1 } });
      expect(committed.kind).toBe('committed');
      expect(await read('a')).toEqual(key('a'));
    });

    it('deletes a row only if the condition holds', async () => {
      const { store, put, key, read } = await setUp();
      await store.commit([put({ n: 1 })]);
      const remove = (value: number): StoreWrite => ({
        kind: 'delete',
        table: 'own',
        key: key(),
        when: [{ kind: 'equals', field: 'n', value, guard: 'n' }],
      });

      expect((await store.commit([remove(2)])).kind).toBe('refused');
      expect((await store.commit([remove(1)])).kind).toBe('committed');
      expect(await read()).toBeUndefined();
    });

    it('commits exactly one of fifty competing writes', async () => {
      const { store, put, update, read } = await setUp();
      await store.commit([put({ generation: 0 })]);

      const commits = await Promise.all(
        Array.from({ length: 50 }, (_, i) =>
          store.commit([
            update({
              set: { owner: i },
              add: { generation: 1 },
              when: [{ kind: 'equals', field: 'generation', value: 0, guard: 'generation' }],
            }),
          ]),
        ),
      );

      expect(commits.filter(({ kind }) => kind === 'committed')).toHaveLength(1);
      expect(commits.filter(({ kind }) => kind === 'refused')).toHaveLength(49);
      expect(await read()).toMatchObject({ generation: 1 });
    });

    it('commits all of twenty concurrent transactions on one sum', async () => {
      const { store, put, update, read } = await setUp();

      const commits = await Promise.all(
        Array.from({ length: 20 }, (_, i) =>
          store.commit([
            update({ add: { sum: 1 } }, 'sum'),
            put({}, `part-${i}`, [{ kind: 'absent', guard: 'once' }]),
          ]),
        ),
      );

      expect(commits.map(({ kind }) => kind)).toEqual(commits.map(() => 'committed'));
      expect(await read('sum')).toMatchObject({ sum: 20 });
    });

    it('accepts rows up to 400 KB, and throws for larger ones', async () => {
      const { store, put, read } = await setUp();

      await store.commit([put({ text: 'x'.repeat(390 * 1024) })]);
      const tooLarge = store.commit([put({ text: 'x'.repeat(401 * 1024) }, 'large')]);

      await expect(tooLarge).rejects.toMatchObject({
        code: 'row-too-large',
        action: 'give-up',
      });
      expect(String((await read())?.['text'])).toHaveLength(390 * 1024);
    });

    it('throws for no writes, more than 100 writes, two writes to one row, and an empty key', async () => {
      const { store, put, key } = await setUp();
      const many = Array.from({ length: 101 }, (_, i) => put({}, String(i)));
      const empty: StoreWrite = { ...put({}), key: { ...key(), sk: '' } };

      await expect(store.commit([])).rejects.toMatchObject({ code: 'writes-too-many' });
      await expect(store.commit(many)).rejects.toMatchObject({ code: 'writes-too-many' });
      await expect(store.commit([put({}), put({})])).rejects.toMatchObject({
        code: 'writes-collide',
      });
      await expect(store.commit([empty])).rejects.toMatchObject({ code: 'key-empty' });
    });

    it('accepts 100 writes in one commit', async () => {
      const { store, put, pk } = await setUp();

      const commit = await store.commit(
        Array.from({ length: 100 }, (_, i) => put({}, String(i).padStart(3, '0'))),
      );

      expect(commit.kind).toBe('committed');
      expect(await Array.fromAsync(store.query('own', { pk }))).toHaveLength(100);
    });

    it('queries a partition in the order of its sort keys, from startAt on', async () => {
      const { store, put, pk } = await setUp();
      for (const sk of ['b', 'Z', 'a', 'ü']) await store.commit([put({ sk_: sk }, sk)]);
      const order = async (query: object) =>
        (await Array.fromAsync(store.query('own', { pk, ...query }))).map(({ sk }) => sk);

      expect(await order({})).toEqual(['Z', 'a', 'b', 'ü']);
      expect(await order({ startAt: 'b' })).toEqual(['b', 'ü']);
    });

    it('orders sort keys by their bytes in UTF-8, not by UTF-16', async () => {
      const { store, put, pk } = await setUp();
      for (const sk of ['\u{1f600}', '\uff5e']) await store.commit([put({}, sk)]);

      const order = (await Array.fromAsync(store.query('own', { pk }))).map(({ sk }) => sk);

      expect(order).toEqual(['\uff5e', '\u{1f600}']);
    });

    it('updates a sparse index when a key field changes or is removed', async () => {
      const { store, pk } = await setUp();
      const key = { pk, sk: 'row' };
      const change = (part: Partial<Extract<StoreWrite, { kind: 'update' }>>): StoreWrite => ({
        kind: 'update',
        table: 'jobs',
        key,
        when: [],
        ...part,
      });
      const readIndex = async () =>
        (await Array.fromAsync(store.query('jobs', { pk, index: 'due' }))).map(
          ({ dueAt }) => dueAt,
        );

      await store.commit([change({ set: { dueKey: pk, dueAt: 1 } })]);
      const begun = await readIndex();
      await store.commit([change({ set: { dueAt: 2 } })]);
      const moved = await readIndex();
      await store.commit([change({ remove: ['dueAt'] })]);
      const halved = await readIndex();
      await store.commit([change({ set: { dueAt: 3 }, remove: ['dueKey'] })]);

      expect([begun, moved, halved, await readIndex()]).toEqual([[1], [2], [], []]);
    });

    it('queries a sparse index in order, without the rows that lack its keys', async () => {
      const { store, pk } = await setUp();
      const job = (sk: string, fields: Row): StoreWrite => ({
        kind: 'put',
        table: 'jobs',
        key: { pk, sk },
        fields: { id: sk, ...fields },
        when: [],
      });
      await store.commit([job('late', { dueKey: pk, dueAt: 20 })]);
      await store.commit([job('soon', { dueKey: pk, dueAt: 3 })]);
      await store.commit([job('unmarked', {})]);

      const rows = await Array.fromAsync(store.query('jobs', { pk, index: 'due' }));

      expect(rows).toEqual([
        { pk, sk: 'soon', dueKey: pk, dueAt: 3 },
        { pk, sk: 'late', dueKey: pk, dueAt: 20 },
      ]);
    });

    it('finds the keys of the rows that are due up to a time, earliest first', async () => {
      const { store, pk } = await setUp();
      for (const dueAt of [20, 100, 3, 21]) {
        const fields = { dueKey: pk, dueAt, input: 'not in the index' };
        const key = { pk, sk: `row-${dueAt}` };
        await store.commit([{ kind: 'put', table: 'jobs', key, fields, when: [] }]);
      }

      const rows = await Array.fromAsync(store.query('jobs', { pk, index: 'due', endAt: 20 }));

      expect(rows).toEqual([
        { pk, sk: 'row-3', dueKey: pk, dueAt: 3 },
        { pk, sk: 'row-20', dueKey: pk, dueAt: 20 },
      ]);
    });

    it('scans each row once', async () => {
      const { store, put, pk } = await setUp();
      const names = Array.from({ length: 9 }, (_, i) => `s${i}`);
      for (const sk of names) await store.commit([put({}, sk)]);

      const rows = (await Array.fromAsync(store.scan('own'))).filter((row) => row['pk'] === pk);

      expect(rows.map(({ sk }) => sk).sort()).toEqual(names);
    });

    it.each([
      ['one write', ['row']],
      ['several writes', ['row', 'other']],
    ])('throws instead of sending %s after the scope has closed', async (_, names) => {
      const { store, put, read } = await setUp();
      await store.commit([put({ n: 1 })]);
      const writes = names.map((sk) => put({ n: 2 }, sk));

      await expect(store.commit(writes, closedScope)).rejects.toMatchObject({
        code: 'invocation-over',
        action: 'retry-uncounted',
      });

      expect(await read()).toMatchObject({ n: 1 });
      expect(await read('other')).toBeUndefined();
      expect((await store.commit(writes, { isOpen: () => true })).kind).toBe('committed');
    });

    it('throws for an unknown table', async () => {
      const { store, put } = await setUp();

      await expect(store.commit([{ ...put({}), table: 'nowhere' }])).rejects.toMatchObject({
        code: 'table-unknown',
        action: 'wait',
      });
    });
  });
}

const closedScope = { isOpen: () => false };
