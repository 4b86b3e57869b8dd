import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineJob, defineTable, minutes, type Table } from '../../../lib/index.ts';
import { createTableReader } from '../../../lib/jobs/tables/reader.ts';
import { createMemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { schemaWritesContract } from '../../support/contract/schema-writes.contract.ts';
import { tablesContract } from '../../support/contract/tables.contract.ts';
import { accounts, ada, setBalance } from './helpers.ts';

const openStore = async (tables: readonly Table[]) =>
  createMemoryStore(createTestBackend().stream, tables);
tablesContract('memory', openStore);
schemaWritesContract('memory', openStore);

describe('job.tables', () => {
  it('reads inside and between steps, also while a wait is open', async () => {
    const report = defineJob({
      name: 'report',
      input: z.null(),
      uses: [accounts.readOnly],
      async run(job) {
        const all = await job.step('all', () => job.tables.scan(accounts).toArray());
        const [now] = await Promise.all([
          job.tables.get(accounts, ada),
          job.sleep('pause', minutes(1)),
        ]);
        return [all[0]?.balance ?? null, now?.balance ?? null];
      },
    });
    await using local = await startLocal({ jobs: [report] });
    await setBalance(local, 1);
    await local.jobs.submit(report, { key: 'a', input: null });
    await local.runUntilIdle();
    await setBalance(local, 2);
    await local.clock.advance(minutes(2));

    expect(await local.jobs.get(report, 'a')).toMatchObject({ output: [1, 2] });
  });

  it('reads the row whose key it got, even if the code then changes that object', async () => {
    const report = defineJob({
      name: 'report',
      input: z.null(),
      uses: [accounts.readOnly],
      async run(job) {
        const key = { ...ada };
        const reading = job.tables.get(accounts, key);
        key.id = 'bob';
        return (await reading)?.balance ?? null;
      },
    });
    await using local = await startLocal({ jobs: [report] });
    await setBalance(local, 1);
    await local.jobs.submit(report, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(report, 'a')).toMatchObject({ output: 1 });
  });
});

describe('a read', () => {
  const entries = defineTable({
    name: 'entries',
    item: z.object({ id: z.string(), n: z.number(), secret: z.enum(['a']) }),
    partitionKey: 'id',
    sortKey: { name: 'n', type: 'number' },
  });
  const store = createMemoryStore(createTestBackend().stream, [entries]);
  const tables = createTableReader({ store });

  it('keeps to a range that is an instance of a class', async () => {
    class Recent {
      get gte() {
        return 2;
      }
    }
    const put = { kind: 'put', table: 'entries', when: [], fields: { secret: 'a' } } as const;
    await store.commit([1, 2].map((n) => ({ ...put, key: { id: 'bob', n } })));

    const rows = await tables.query(entries, { id: 'bob', n: new Recent() }).toArray();

    expect(rows).toMatchObject([{ n: 2 }]);
  });

  it('refuses a row that the schema refuses, without showing its values', async () => {
    const key = { id: 'ada', n: 1 };
    await store.commit([
      { kind: 'put', table: 'entries', key, when: [], fields: { secret: 'hunter2' } },
    ]);
    const error = await tables.get(entries, key).catch((error) => error);

    expect(error).toMatchObject({
      code: 'item-invalid',
      message: expect.stringContaining('secret: '),
    });
    expect(error.message).not.toContain('hunter2');
  });

  it('names the key of a row that the schema refuses', async () => {
    const key = { id: 'cy', n: 7 };
    await store.commit([{ kind: 'put', table: 'entries', key, when: [], fields: {} }]);
    const other = createMemoryStore(createTestBackend().stream, [entries]);
    await other.commit([{ kind: 'put', table: 'entries', key, when: [], fields: {} }]);

    for (const read of [
      () => tables.get(entries, key),
      () => tables.query(entries, { id: 'cy' }).toArray(),
      () => createTableReader({ store: other }).scan(entries).toArray(),
    ])
      await expect(read()).rejects.toThrow('the stored row { id: "cy", n: 7 }');
  });

  it('fills its limit past the tombstones of a projection, in pages of that size', async () => {
    const put = { kind: 'put', table: 'entries', when: [] } as const;
    const tombstone = { _removed: true, _job: 'job' };
    await store.commit(
      [{}, { secret: 'a' }, tombstone, { secret: 'a' }].map((fields, n) => ({
        ...put,
        key: { id: 'di', n },
        fields,
      })),
    );
    const query = vi.spyOn(store, 'query');

    const newest = tables.query(entries, { id: 'di' }, { descending: true, limit: 2 });

    expect(await newest.toArray()).toMatchObject([{ n: 3 }, { n: 1 }]);
    expect(await newest.toArray()).toHaveLength(2);
    expect(query).toHaveBeenCalledWith('entries', expect.objectContaining({ pageSize: 2 }));
  });

  it.each<[string, () => unknown]>([
    [
      '"limit" must be a whole number above 0, got {"limit":0}',
      () => tables.query(entries, ada, { limit: 0 }),
    ],
    ['got {"limit":"20"}', () => tables.query(entries, ada, { limit: '20' as never })],
    ['got {"descending":"no"}', () => tables.query(entries, ada, { descending: 'no' as never })],
    ['unknown setting "reverse"', () => tables.query(entries, ada, { reverse: true } as never)],
    [
      'must be { id: string, n: number }, got { id: string }',
      () => tables.get(entries, ada as never),
    ],
    ['needs the result of defineTable, got string', () => tables.scan('entries' as never)],
    ['got { id: undefined }', () => tables.query(entries, {} as never)],
    ['unknown setting "secret"', () => tables.query(entries, { ...ada, secret: 'a' } as never)],
    ['unknown setting "n.gt"', () => tables.query(entries, { ...ada, n: { gt: 1 } } as never)],
    ['must be an object, got number', () => tables.query(entries, { ...ada, n: 1 } as never)],
    [
      'got { id: string, n: string }',
      () => tables.query(entries, { ...ada, n: { gte: '1' } } as never),
    ],
    [
      `can't combine "beginsWith"`,
      () => tables.query(entries, { ...ada, n: { beginsWith: 1 } } as never),
    ],
    ['one argument too many', () => Reflect.apply(tables.scan, tables, [entries, { limit: 1 }])],
  ])('reports a mistake: %s', async (message, read) => {
    await expect(async () => read()).rejects.toThrow(message);
  });
});
