import { type } from 'arktype';
import { type as type2 } from 'arktype-2';
import * as v from 'valibot';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import * as z3 from 'zod/v3';
import type { Row, Store } from '../../../lib/core/ports/store.ts';
import { defineTable, type Schema, type Table } from '../../../lib/index.ts';
import { createLocalTables } from '../../../lib/local/local-tables.ts';
import { createTestBackend } from '../backend.ts';

type Item = Schema<unknown, unknown>;
/** A write without its table and key. It is a `put` if it has an `item`, and otherwise an `update`. */
type Change = { readonly item?: object; readonly [field: string]: unknown };
/** `stored` is a row that was written without the schema, or `undefined` if there is no row. */
type Case = [title: string, item: Item, stored: Row | undefined, change: Change, expected: unknown];

const describeTable = (item: Item) =>
  defineTable({
    name: 'members',
    item: item as Schema<{ id: string }, unknown>,
    partitionKey: 'id',
  });

const id = z.string();
const Member = z.object({ id, name: z.string(), credits: z.int().default(3) });
const ValibotMember = v.object({
  id: v.string(),
  name: v.string(),
  credits: v.optional(v.number(), 3),
});
const ArkMember = type({ id: 'string', name: 'string', credits: 'number = 3' });
const Zod3Member = z3.object({ id: z3.string(), credits: z3.number().default(3) });
const Locked = Member.extend({ state: z.string().default('locked') });
const Wallet = z.object({ id, cents: z.int() });
const convertEuros = (row: { euros?: number }) =>
  row.euros === undefined ? row : { ...row, cents: row.euros * 100 };
const OldWallet = z.preprocess(convertEuros, Wallet);
const ada = { name: 'Ada' };
const buy = { add: { credits: 20 } };

const Car = z.object({ plate: z.string() });
const Driver = Member.extend({ car: Car.optional(), cars: z.array(Car).optional() });
const car = { plate: 'B-1', token: 'secret' };
const Payee = z.object({ id, sealed: z.string(), iban: z.string().nullish() });
const payee = { item: { sealed: btoa('secret') } };
const decrypt = (row: { sealed: string; iban?: string | null | undefined }) => ({
  ...row,
  iban: row.iban ?? atob(row.sealed),
});

/** Runs the checks of a write against the table's schema, on one store. */
export function schemaWritesContract(
  name: string,
  openStore: (tables: readonly Table[]) => Promise<Store>,
): void {
  let store: Store;
  let count = 0;

  async function write(item: Item, stored: Row | undefined, change: Change) {
    const key = { id: `member-${++count}` };
    if (stored)
      await store.commit([{ kind: 'put', table: 'members', key, fields: stored, when: [] }]);
    const table = describeTable(item);
    const given = change.item
      ? { ...change, put: table, item: { ...key, ...change.item } }
      : { ...change, update: table, key };
    using read = vi.spyOn(store, 'read');
    const tables = createLocalTables({ ...createTestBackend(), store });
    const error = await tables.commit([given] as never).catch((error) => error);
    const reads = read.mock.calls.length;
    const { id: _, ...row } = (await store.read('members', key)) ?? {};
    return { error, row, reads };
  }

  async function expectRefusal(...[, item, stored, change, text]: Case): Promise<void> {
    const { error, row } = await write(item, stored, change);

    expect(error).toMatchObject({
      code: 'item-invalid',
      message: expect.stringContaining(`${text}`),
    });
    expect(row).toEqual(stored ?? {});
  }

  async function expectRow(...[, item, stored, change, expected]: Case): Promise<void> {
    expect(await write(item, stored, change)).toMatchObject({ error: undefined, row: expected });
  }

  describe(`writes that are checked against the schema in ${name}`, () => {
    beforeAll(async () => {
      store = await openStore([describeTable(Member)]);
    });

    const credits = 'depends on "credits"';
    // biome-ignore format: each case is easier to compare on one line.
    it.each<Case>([
      ['an add that creates the row', Member.omit({ name: true }), undefined, buy, credits],
      ['an add with Zod', Member, ada, buy, credits],
      ['an add with Zod 3', Zod3Member, {}, buy, credits],
      ['an add with Valibot', ValibotMember, ada, buy, credits],
      ['an add with ArkType', ArkMember, ada, buy, credits],
      ['an add in a union', Wallet.or(Member), ada, buy, credits],
      ['an add in an intersection', Member.and(z.object({ id })), ada, buy, credits],
      ['an add to a renamed number', Member.transform(({ credits }) => ({ left: credits })), ada, buy, credits],
      ['an add to a formatted number', Member.transform((row) => ({ ...row, credits: `${row.credits}` })), ada, buy, credits],
      ['an add to a catch', z.object({ id, credits: z.int().catch(3) }), {}, buy, credits],
      ['an append', z.object({ id, roles: z.array(id).default(['reader']) }), {}, { append: { roles: ['editor'] } }, '"roles"'],
      ['a comparison', Member, ada, { set: ada, when: { credits: { gte: 1 } } }, credits],
      ['the comparison of a put', Member, ada, { item: ada, when: { credits: { eq: 3 } } }, credits],
      ['"ne"', Locked, ada, { set: { name: 'Bob' }, when: { state: { ne: 'locked' } } }, '"state"'],
      ['an add to a converted number', OldWallet, { euros: 1 }, { add: { cents: 5 } }, '"cents"'],
      ['an add to an overwritten number', Wallet.transform((row) => ({ ...row, cents: 0 })), {}, { add: { cents: 5 } }, 'overwrites'],
      ['an add to a converted 0', OldWallet, { euros: 0 }, { add: { cents: 5 } }, '"cents"'],
    ])('refuse %s that would miss an unstored default', expectRefusal);

    const Quota = z.object({ id, used: z.int().default(0) });
    const belowLimit = { add: { used: 1 }, when: { used: { lt: 10 } } };
    // biome-ignore format: each case is easier to compare on one line.
    it.each<Case>([
      ['a stored number', Member, { ...ada, credits: 7 }, buy, { credits: 27 }],
      ['a default of 0', Quota, undefined, { add: { used: 1 } }, { used: 1 }],
      ['a stored 0', Quota, { used: 0 }, belowLimit, { used: 1 }],
      ['a backfill', Member, ada, { set: { credits: 3 }, when: { credits: { exists: false } } }, { credits: 3 }],
      ['"ne" for a new row', Locked, undefined, { set: ada, when: { state: { ne: 'locked' } } }, ada],
      ['a default that optional hides', Zod3Member.partial(), {}, buy, { credits: 20 }],
      ['a Valibot counter', ValibotMember, { ...ada, credits: 1 }, buy, { credits: 21 }],
      ['an ArkType counter', ArkMember, { ...ada, credits: 1 }, buy, { credits: 21 }],
    ])('accept %s, without reading the row', async (_, item, stored, change, row) => {
      expect(await write(item, stored, change)).toMatchObject({ error: undefined, row, reads: 0 });
    });

    // biome-ignore format: each case is easier to compare on one line.
    it.each<Case>([
      ['the row is missing', Member, undefined, buy, 'row-missing'],
      ['the row must exist', Member, undefined, { ...buy, when: 'exists' }, 'condition-failed'],
      ['the default is too small', Member, ada, { ...buy, when: { credits: { gte: 5 } } }, 'condition-failed'],
      ['the stored number is too large', Quota, { used: 10 }, belowLimit, 'condition-failed'],
    ])('fail as usual if %s', async (_, item, stored, change, code) => {
      expect((await write(item, stored, change)).error).toMatchObject({ code });
    });

    const ValibotDriver = v.object({
      ...ValibotMember.entries,
      car: v.object({ plate: v.string() }),
    });
    const Sealed = Payee.omit({ iban: true });
    const decrypted = { item: decrypt(payee.item) };
    const ArkDriver = ArkMember.and({ car: { plate: 'string' } });
    // biome-ignore format: each case is easier to compare on one line.
    it.each<Case>([
      ['a put', Member, undefined, { item: { ...ada, token: 'secret' } }, 'item.token'],
      ['a list of a put', Driver, undefined, { item: { ...ada, cars: [car] } }, 'item.cars[0].token'],
      ['a put with ArkType', ArkDriver, undefined, { item: { ...ada, car } }, 'item.car.token'],
      ['a put of a decrypted row', Sealed.transform(decrypt), undefined, decrypted, 'item.iban'],
      ['a put of a decrypted union', Wallet.or(Sealed.transform(decrypt)), undefined, decrypted, 'item.iban'],
      ['a set', Member, ada, { set: { token: 'secret' } }, 'set.token'],
      ['a set of a strict row', Member.strict(), ada, { set: { token: 'secret' } }, 'set.token'],
      ['a map of a set', Driver, ada, { set: { car } }, 'set.car.token'],
      ['a set with Valibot', ValibotDriver, ada, { set: { car } }, 'set.car.token'],
      ['a set with ArkType', ArkDriver, ada, { set: { car } }, 'set.car.token'],
      ['a set in a union', Wallet.or(Driver), ada, { set: { car } }, 'set.car.token'],
      ['an add', Member, ada, { add: { visits: 1 } }, 'add.visits'],
      ['a set in an intersection', Driver.and(z.object({ id })), ada, { set: { car } }, 'set.car.token'],
      ['an append to a long list', Member.extend({ cars: z.array(Car).min(2) }), ada, { append: { cars: [car] } }, 'append.cars[0].token'],
      ['an append', Driver, ada, { append: { cars: [car] } }, 'append.cars[0].token'],
    ])('refuse an unlisted field in %s', expectRefusal);

    // biome-ignore format: each case is easier to compare on one line.
    it.each<Case>([
      ['a loose row', Member.loose(), ada, { set: { car } }, { car }],
      ['a loose map', Member.extend({ car: Car.loose() }), ada, { set: { car } }, { car }],
      ["ArkType's index signature", ArkMember.and({ '[string]': 'unknown' }), ada, { set: { car } }, { car }],
      ['another member of a union', Driver.or(z.object({ id, car: z.unknown() })), ada, { set: { car } }, { car }],
      ['a preprocessor', OldWallet, undefined, { item: { euros: 1 } }, { euros: 1 }],
    ])('store a field that %s allows', expectRow);

    const iban = 'has no "iban"';
    // biome-ignore format: each case is easier to compare on one line.
    it.each<Case>([
      ['Zod', Payee.transform(decrypt), undefined, payee, iban],
      ['a default of null', Payee.extend({ iban: id.nullable().default(null) }).transform(decrypt), undefined, payee, iban],
      ['a loose row', Payee.omit({ iban: true }).loose().transform(decrypt), undefined, payee, iban],
      ['a preprocessor', z.preprocess(decrypt, Payee), undefined, payee, iban],
      ['Valibot', v.pipe(v.object({ id: v.string(), sealed: v.string(), iban: v.optional(v.string()) }), v.transform((row) => decrypt(row))), undefined, payee, iban],
      ['ArkType 2', type2({ id: 'string', sealed: 'string', 'iban?': 'string' }).pipe(decrypt), undefined, payee, iban],
      ['ArkType', type({ id: 'string', sealed: 'string', 'iban?': 'string' }).pipe(decrypt), undefined, payee, iban],
    ])("refuse a put that would store a transform's fallback, with %s", expectRefusal);

    it('add to a stored number that the schema hides for now', async () => {
      const item = Wallet.transform((row) => ({ ...row, cents: 0 }));

      expect(await write(item, { cents: 1 }, { add: { cents: 5 } })).toMatchObject({
        row: { cents: 6 },
      });
    });

    it('store a generated default that can be 0, beside a transform', async () => {
      let shards = 0;
      const item = z.object({ id, shard: z.int().default(() => shards++ % 2) });

      for (shards of [0, 1])
        expect(
          await write(
            item.transform((row) => row),
            undefined,
            { item: {} },
          ),
        ).toMatchObject({
          row: { shard: expect.any(Number) },
        });
    });
  });
}
