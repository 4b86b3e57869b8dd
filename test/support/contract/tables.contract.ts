import { beforeAll, describe, expect, it } from 'vitest';
import * as z from 'zod';
import type { Store } from '../../../lib/core/ports/store.ts';
import { buildCursorKey, resolveTable } from '../../../lib/core/ports/table.ts';
import { defineTable, type Table } from '../../../lib/index.ts';
import type { Condition } from '../../../lib/jobs/tables/writes.ts';
import { createLocalTables, type LocalTables } from '../../../lib/local/local-tables.ts';
import { createTestBackend } from '../backend.ts';

const account = z.object({
  id: z.string(),
  n: z.number().default(7),
  text: z.string().nullable().optional(),
  isOpen: z.boolean().optional(),
  missing: z.number().optional(),
  list: z.array(z.string()).optional(),
  day: z.iso
    .date()
    .transform((text) => new Date(text))
    .optional(),
});

const accounts = defineTable({ name: 'accounts', item: account, partitionKey: 'id' });

const texts = defineTable({
  name: 'texts',
  item: z.object({ id: z.string(), name: z.string() }),
  partitionKey: 'id',
  sortKey: 'name',
});

const numbers = defineTable({
  name: 'numbers',
  item: z.object({ hash: z.instanceof(Uint8Array), count: z.number() }),
  partitionKey: { name: 'hash', type: 'binary' },
  sortKey: { name: 'count', type: 'number' },
});

/** Runs the writes and reads that users have, on one store. */
export function tablesContract(
  name: string,
  openStore: (tables: readonly Table[]) => Promise<Store>,
): void {
  describe(`the user's tables in ${name}`, () => {
    let store: Store;
    let tables: LocalTables;
    beforeAll(async () => {
      store = await openStore([accounts, texts, numbers]);
      tables = createLocalTables({ ...createTestBackend(), store });
      await tables.commit([
        { put: accounts, item: { id: 'ada', n: 2, text: null, isOpen: true } },
        ...['b', 'ab', 'aa', 'a', '0'].map((name) => ({ put: texts, item: { id: 'x', name } })),
        ...[10, 9, -1].map((count) => ({ put: numbers, item: { hash: Uint8Array.of(1), count } })),
        { put: numbers, item: { hash: Uint8Array.of(2), count: 5 } },
      ]);
    });

    it('stores the input of the schema with its defaults, and reads its output', async () => {
      await tables.commit([{ put: accounts, item: { id: 'a', day: '2026-01-02' } }]);

      expect(await store.read('accounts', { id: 'a' })).toEqual({
        id: 'a',
        n: 7,
        day: '2026-01-02',
      });
      expect(await tables.get(accounts, { id: 'a' })).toEqual({
        id: 'a',
        n: 7,
        day: new Date('2026-01-02'),
      });
    });

    it('updates and deletes a row', async () => {
      const key = { id: 'b' };
      await tables.commit([{ put: accounts, item: { ...key, isOpen: true }, when: 'absent' }]);
      await tables.commit([
        {
          update: accounts,
          key,
          set: { text: 't' },
          add: { n: 1 },
          append: { list: ['l'] },
          remove: ['isOpen'],
        },
      ]);
      expect(await tables.get(accounts, key)).toEqual({ ...key, text: 't', n: 8, list: ['l'] });

      await tables.commit([{ delete: accounts, key }]);
      expect(await tables.get(accounts, key)).toBeUndefined();
    });

    it.each<[Condition<z.input<typeof account>>, boolean]>([
      ['exists', true],
      ['absent', false],
      [{ n: { eq: 2, lte: 2, gte: 2, ne: 3, lt: 3, gt: 1 } }, true],
      [{ n: { ne: 2 } }, false],
      [{ n: { lt: 2 } }, false],
      [{ n: { gt: 2 } }, false],
      [{ n: { lte: 1 } }, false],
      [{ n: { gte: 3 } }, false],
      [{ isOpen: { eq: true }, text: { eq: null } }, true],
      [{ isOpen: { eq: false }, text: { eq: null } }, false],
      [{ missing: { ne: 1, exists: false }, text: { exists: true } }, true],
      [{ missing: { lte: 1 } }, false],
      [{ missing: { gte: 1 } }, false],
      [[{ n: { eq: 1 } }, { n: { eq: 2 }, isOpen: { ne: false } }], true],
      [[{ n: { eq: 1 } }, { n: { eq: 3 } }], false],
    ])('finds that %j is %s', async (when, holds) => {
      const commit = tables.commit([{ check: accounts, key: { id: 'ada' }, when }]);

      expect(await commit.catch(({ code }) => code)).toBe(holds ? undefined : 'condition-failed');
    });

    it.each([
      [{}, ['0', 'a', 'aa', 'ab', 'b']],
      [{ gte: 'ab' }, ['ab', 'b']],
      [{ lte: 'a' }, ['0', 'a']],
      [{ gte: 'a', lte: 'aa' }, ['a', 'aa']],
      [{ gte: 'b', lte: 'a' }, []],
      [{ beginsWith: 'a' }, ['a', 'aa', 'ab']],
    ])('queries the sort keys %j', async (range, names) => {
      const rows = await tables.query(texts, { id: 'x', name: range }).toArray();

      expect(rows.map(({ name }) => name)).toEqual(names);
    });

    it.each([
      [{ descending: true }, ['b', 'ab', 'aa', 'a']],
      [{ limit: 2 }, ['a', 'aa']],
      [{ descending: true, limit: 2 }, ['b', 'ab']],
      [{ limit: 9 }, ['a', 'aa', 'ab', 'b']],
    ])('queries with %j', async (settings, names) => {
      const rows = await tables.query(texts, { id: 'x', name: { gte: 'a' } }, settings).toArray();

      expect(rows.map(({ name }) => name)).toEqual(names);
    });

    it('queries a binary partition in the order of its numbers', async () => {
      const rows = await tables
        .query(numbers, { hash: Uint8Array.of(1), count: { gte: 0 } })
        .toArray();

      expect(rows.map(({ count }) => count)).toEqual([9, 10]);
    });

    it('queries a table without a sort key', async () => {
      expect(await tables.query(accounts, { id: 'ada' }).toArray()).toMatchObject([{ n: 2 }]);
    });

    it('scans all rows except the cursors of a projection', async () => {
      const key = buildCursorKey(resolveTable(texts), 'totals#job');
      const fields = { _sequence: 1 };
      await store.commit([{ kind: 'put', table: texts.name, key, when: [], fields }]);
      const rows = await tables.scan(texts).toArray();

      expect(rows.map(({ name }) => name).sort()).toEqual(['0', 'a', 'aa', 'ab', 'b']);
    });
  });
}
