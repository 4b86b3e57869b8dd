import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineTable, type Schema } from '../../../lib/index.ts';
import { createMemoryStore } from '../../../lib/local/dynamodb/memory-store.ts';
import { createLocalTables } from '../../../lib/local/local-tables.ts';
import { createTestBackend } from '../../support/backend.ts';

const key = { id: 'a' };
const zodRow = (shape: z.ZodRawShape) => z.object({ id: z.string(), ...shape });
const valibotRow = (entries: v.ObjectEntries) => v.object({ id: v.string(), ...entries });
const unionRow = (shape: z.ZodRawShape) => z.union([zodRow({ email: z.string() }), zodRow(shape)]);
const valibotInt = v.pipe(v.number(), v.integer(), v.minValue(0));

type Case = [title: string, item: Schema<unknown, unknown>, change: object, stored?: object];

/** Commits an update of the row `stored`, or of a missing one. */
async function update(...[, item, change, stored]: Case) {
  const table = defineTable({
    name: 'rows',
    item: item as Schema<typeof key, unknown>,
    partitionKey: 'id',
  });
  const backend = createTestBackend();
  const store = createMemoryStore(backend.stream, [table]);
  const tables = createLocalTables({ ...backend, store });
  if (stored) await tables.commit([{ put: table, item: { ...key, ...stored } }]);
  const [commit, read] = [vi.spyOn(store, 'commit'), vi.spyOn(store, 'read')];
  const error = await tables.commit([{ update: table, key, ...change }]).catch((error) => error);
  const requests = [...commit.mock.calls, ...read.mock.calls].map(([first]) => first);
  return { error, requests, row: store.peek('rows', key), read: () => tables.get(table, key) };
}

describe('an update of a missing row', () => {
  const addFive = { add: { n: 5 } };

  it.each<Case>([
    ['a counter of Zod', zodRow({ n: z.int() }), addFive],
    ['a counter of Valibot', valibotRow({ n: valibotInt }), addFive],
    ['a counter in a union', unionRow({ n: z.int() }), addFive],
    ['defaults', zodRow({ n: z.int(), m: z.int().default(0), o: z.int().optional() }), addFive],
    ['a list', zodRow({ log: z.array(z.string()) }), { append: { log: ['x'] } }],
    ['a whole row in set', zodRow({ a: z.int(), b: z.int() }), { set: { a: 1, b: 2 } }],
    [
      'attributes that are set to undefined',
      valibotRow({ n: v.number(), note: v.exactOptional(v.string()) }),
      { set: { id: undefined, note: undefined }, ...addFive },
    ],
  ])('creates it with one unconditional write: %s', async (...each) => {
    const { error, requests, read } = await update(...each);

    expect(error).toBeUndefined();
    expect(requests).toMatchObject([[{ when: [] }]]);
    expect(await read()).toMatchObject(key);
  });

  it.each<Case>([
    ['a debt', zodRow({ n: z.int().nonnegative() }), { add: { n: -5 } }],
    [
      'a list that is too short',
      zodRow({ log: z.array(z.int()).min(2) }),
      { append: { log: [1] } },
    ],
    ['only a removal', zodRow({ n: z.int(), hold: z.boolean().optional() }), { remove: ['hold'] }],
  ])('fails with row-missing for %s', async (...each) => {
    expect(await update(...each)).toMatchObject({ error: { code: 'row-missing' }, row: undefined });
  });
});

describe('an update of an existing row', () => {
  const tagged = z.object({ id: z.string(), tags: z.array(z.string()), n: z.int() });
  const trimmed = z.preprocess(
    (row: { name: string }) => ({ ...row, name: row.name.trim() }),
    zodRow({ name: z.string(), n: z.int() }),
  );

  it.each<Case>([
    ['a withdrawal', zodRow({ n: z.int().nonnegative() }), { add: { n: -5 } }, { n: 9 }],
    ['a withdrawal with Valibot', valibotRow({ n: valibotInt }), { add: { n: -5 } }, { n: 9 }],
    ['a negative fraction', zodRow({ n: z.number().min(0) }), { add: { n: -0.5 } }, { n: 9 }],
    [
      'a fraction below the minimum',
      zodRow({ n: z.number().min(1) }),
      { add: { n: 0.5 } },
      { n: 1 },
    ],
    [
      'a fraction near the maximum',
      zodRow({ n: z.number().max(1) }),
      { add: { n: 0.25 } },
      { n: 0 },
    ],
    ['whole cents', zodRow({ n: z.number().multipleOf(0.01) }), { add: { n: 19.99 } }, { n: 1 }],
    ['a fraction with Valibot', valibotRow({ n: v.number() }), { add: { n: 0.5 } }, { n: 1 }],
    ['a fraction in a union', unionRow({ n: z.number() }), { add: { n: 0.5 } }, { n: 1 }],
    [
      'a fraction beside an integer',
      zodRow({ n: z.int(), kg: z.number(), name: z.string() }),
      { add: { n: 1, kg: 0.5 } },
      { n: 1, kg: 1, name: 'x' },
    ],
    [
      'a refinement that reads another attribute',
      tagged.refine(({ tags }) => tags.length > 0),
      { set: { n: 2 } },
      { tags: ['x'], n: 1 },
    ],
    [
      'a preprocessor that reads another attribute',
      trimmed,
      { set: { n: 2 } },
      { name: 'x', n: 1 },
    ],
  ])('needs one write for %s', async (...each) => {
    const { error, requests, read } = await update(...each);

    expect(error).toBeUndefined();
    expect(requests).toHaveLength(1);
    expect(await read()).toMatchObject(key);
  });

  const cents = 19.99 * 100;

  it.each<Case>([
    ['Zod', zodRow({ n: z.int() }), { add: { n: cents } }, { n: 1 }],
    ['Valibot', valibotRow({ n: valibotInt }), { add: { n: cents } }, { n: 1 }],
    ['a union', unionRow({ n: z.int() }), { add: { n: cents } }, { n: 1 }],
    ['a withdrawal', zodRow({ n: z.int().nonnegative() }), { add: { n: -cents } }, { n: 9_000 }],
    [
      'other required attributes',
      zodRow({ n: z.int(), name: z.string() }),
      { add: { n: cents } },
      { n: 1, name: 'x' },
    ],
    [
      'two of them in a union',
      unionRow({ n: z.int(), m: z.int() }),
      { add: { n: cents, m: 0.5 } },
      { n: 1, m: 1 },
    ],
  ])('adds no fraction to an integer: %s', async (...each) => {
    const { error, requests } = await update(...each);

    expect(error).toMatchObject({ code: 'item-invalid', action: 'give-up' });
    expect(error.message).toMatch(/adds -?1998.9999999999998 to "n".*Round the amount/);
    expect(requests).toEqual([]);
  });

  it('adds no fraction of a cent, and does not advise dropping the cents', async () => {
    const item = zodRow({ n: z.number().multipleOf(0.01) });

    const { error, requests } = await update('', item, { add: { n: 19.995 } }, { n: 1 });

    expect(error).toMatchObject({ code: 'item-invalid', action: 'give-up' });
    expect(error.message).toMatch(
      /adds 19.995 to "n".* refuses that fraction\. Round the amount to the precision that the schema allows$/,
    );
    expect(requests).toEqual([]);
  });

  it('sets no value for which the schema throws', async () => {
    const item = zodRow({ json: z.string().transform((text) => JSON.parse(text)), n: z.int() });

    const { error, row } = await update('', item, { set: { json: '{' } }, { json: '{}', n: 1 });

    expect(error).toBeInstanceOf(SyntaxError);
    expect(row).toMatchObject({ json: '{}' });
  });
});
