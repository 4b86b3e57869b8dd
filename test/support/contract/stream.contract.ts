import type { DynamoDBRecord } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import type { Key, Row, Store, StoreWrite } from '../../../lib/core/ports/store.ts';
import { type AttributeValue, unmarshall } from '../../../lib/core/values/dynamodb-json.ts';

/** A store whose table `jobs` has a stream with new and old images. */
export interface StreamFixture {
  readonly store: Store;
  /** A key prefix that no other suite uses. */
  readonly prefix: string;
  /** Waits for the stream, and returns all its records for this partition key. */
  records(pk: string): Promise<readonly DynamoDBRecord[]>;
}

/** The tests that every table's stream must pass. Each test uses its own keys. */
export function streamContract(name: string, open: () => Promise<StreamFixture>): void {
  let testCount = 0;
  const setUp = async () => {
    const { store, prefix, records } = await open();
    testCount += 1;
    const pk = `${prefix}-${testCount}`;
    const locate = (sk: string): { readonly table: string; readonly key: Key } => ({
      table: 'jobs',
      key: { pk, sk },
    });
    const put = (fields: Row, sk = 'row'): StoreWrite => ({
      kind: 'put',
      ...locate(sk),
      fields,
      when: [],
    });
    const add = (amount: number, sk = 'row'): StoreWrite => ({
      kind: 'update',
      ...locate(sk),
      add: { n: amount },
      when: [],
    });
    return {
      store,
      pk,
      locate,
      put,
      add,
      readRecords: async () => (await records(pk)).map(parseRecord),
    };
  };

  describe(`the stream contract for ${name}`, () => {
    it('records the insert, change and removal of a row, with its images', async () => {
      const { store, pk, locate, put, readRecords } = await setUp();
      const key = { pk, sk: 'row' };
      await store.commit([put({ n: 1 })]);
      await store.commit([put({ n: 2 })]);
      await store.commit([{ kind: 'delete', ...locate('row'), when: [] }]);

      expect(await readRecords()).toEqual([
        { name: 'INSERT', key, old: undefined, new: { ...key, n: 1 } },
        { name: 'MODIFY', key, old: { ...key, n: 1 }, new: { ...key, n: 2 } },
        { name: 'REMOVE', key, old: { ...key, n: 2 }, new: undefined },
      ]);
    });

    it('records each change of a row once, in order', async () => {
      const { store, add, readRecords } = await setUp();

      await Promise.all(Array.from({ length: 40 }, () => store.commit([add(1)])));

      const images = (await readRecords()).map((record) => [record.old?.['n'], record.new?.['n']]);
      expect(images).toEqual(
        Array.from({ length: 40 }, (_, i) => [i === 0 ? undefined : i, i + 1]),
      );
    });

    it('records nothing for a write that changes nothing', async () => {
      const { store, locate, put, readRecords } = await setUp();
      await store.commit([put({ n: 1, map: { a: 1, b: [2] } })]);

      await store.commit([put({ map: { b: [2], a: 1 }, n: 1 })]);
      await store.commit([{ kind: 'update', ...locate('row'), set: { n: 1 }, when: [] }]);
      await store.commit([{ kind: 'delete', ...locate('none'), when: [] }]);
      await store.commit([
        { kind: 'check', ...locate('row'), when: [{ kind: 'present', guard: 'there' }] },
      ]);

      expect((await readRecords()).map((record) => record.name)).toEqual(['INSERT']);
    });

    it('records nothing for a refused commit', async () => {
      const { store, put, readRecords } = await setUp();

      const commit = await store.commit([
        put({ n: 1 }, 'a'),
        { ...put({ n: 1 }, 'b'), when: [{ kind: 'present', guard: 'there' }] },
      ]);

      expect(commit.kind).toBe('refused');
      expect(await readRecords()).toEqual([]);
    });

    it('records each row of a transaction separately', async () => {
      const { store, put, readRecords } = await setUp();

      await store.commit([put({ n: 1 }, 'a'), put({ n: 2 }, 'b')]);

      const rows = (await readRecords()).map((record) => record.key['sk']);
      expect(rows.sort()).toEqual(['a', 'b']);
    });

    it('preserves integers beyond 2^53', async () => {
      const { store, put, readRecords } = await setUp();
      await store.commit([put({ big: 2n ** 63n + 1n })]);

      expect((await readRecords())[0]?.new).toMatchObject({ big: 2n ** 63n + 1n });
    });
  });
}

function parseRecord({ eventName, dynamodb }: DynamoDBRecord) {
  const row = (image: Readonly<Record<string, unknown>> | undefined) =>
    image && unmarshall(image as Record<string, AttributeValue>);
  return {
    name: eventName,
    key: row(dynamodb?.Keys) ?? {},
    old: row(dynamodb?.OldImage),
    new: row(dynamodb?.NewImage),
  };
}
