// A write stores every field of its `item` or `set`, so the compiler must refuse a field that the table's schema
// doesn't list. These tests show which writes it refuses, which correct writes it must still accept, and which mistakes
// it can't see.

import { type } from 'arktype';
import * as v from 'valibot';
import { describe, it } from 'vitest';
import * as z from 'zod';
import { transactItems } from '../../../lib/aws/index.ts';
import {
  type Backend,
  defineConsumer,
  defineJob,
  defineQueue,
  defineTable,
  deltaProjection,
  type ItemOf,
  type QueueContext,
  snapshotProjection,
  type Table,
  type Write,
} from '../../../lib/index.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';
import { copyJob } from '../../support/copy-job.ts';

const id = z.string();
const partitionKey = 'id';
const key = { id: 'a' };

const Car = z.object({ id, plate: z.string(), note: z.string().optional() });
const Body = z.object({ id, plate: z.string(), token: z.string() });
type Car = z.input<typeof Car>;
type Body = z.output<typeof Body>;

// The schema of `tokens` lists the body's `token`, and the schema of `cars` doesn't.
const cars = defineTable({ name: 'cars', item: Car, partitionKey });
const tokens = defineTable({ name: 'tokens', item: Body, partitionKey });
const loose = defineTable({ name: 'loose', item: z.looseObject({ id }), partitionKey });
const vehicles = defineTable({
  name: 'vehicles',
  item: z.discriminatedUnion('kind', [
    z.object({ id, kind: z.literal('bus'), seats: z.int() }),
    z.object({ id, kind: z.literal('truck'), tons: z.int() }),
  ]),
  partitionKey,
});

declare const done: QueueContext<Table<string, unknown, unknown, string, string, 'write'>>['done'];
declare const local: LocalEnvironment;
declare const backend: Backend;
declare const flag: boolean;
declare const body: Body;
declare const car: Car;
declare const read: <T extends Table>(table: T) => ItemOf<T>;

describe('a field that the schema does not list', () => {
  it('is refused in the item of a put and in the set of an update', () => {
    // @ts-expect-error cars has no token
    done({ writes: [{ put: cars, item: body }] });
    // @ts-expect-error cars has no token
    done({ writes: [{ put: cars, item: { ...body, note: '' }, when: 'absent' }] });
    // @ts-expect-error cars has no token
    done({ writes: [{ update: cars, key, set: body }] });
    // @ts-expect-error cars has no token
    done({ writes: [{ update: cars, key, set: { ...body } }] });
  });

  it('is refused even if the value only sometimes has it', () => {
    const expiring: Car & { ttl?: number } = car;
    const either = car as { id: string; plate: string } | Body;
    // @ts-expect-error cars has no ttl
    done({ writes: [{ put: cars, item: expiring }] });
    // @ts-expect-error cars has no ttl
    done({ writes: [{ put: cars, item: { ...car, ...(flag && { ttl: 1 }) } }] });
    // @ts-expect-error one member of the union has a token
    done({ writes: [{ put: cars, item: either }] });
    // @ts-expect-error cars has no token
    done({ writes: [{ update: cars, key, ...(flag && { set: body }) }] });
  });

  it('is refused in a value that also has an index signature', () => {
    // @ts-expect-error cars has no token
    done({ writes: [{ put: cars, item: Body.loose().parse(body) }] });
  });

  it('is refused in the writes of a job', () => {
    defineJob({
      name: 'register',
      input: Body,
      uses: [cars],
      async run(job) {
        // @ts-expect-error cars has no token
        await job.commit('save', [{ put: cars, item: job.input }]);
        // @ts-expect-error cars has no token
        return job.complete({ writes: [{ put: cars, item: job.input }] });
      },
    });
  });

  it('is refused in the writes of a queue or a consumer', () => {
    defineQueue({
      name: 'single',
      schema: Body,
      uses: [cars],
      // @ts-expect-error cars has no token
      handle: async ({ body }, { done }) => done({ writes: [{ put: cars, item: body }] }),
    });
    defineQueue({
      name: 'batch',
      schema: Body,
      uses: [cars],
      handleBatch: async (messages, { done }) =>
        // @ts-expect-error cars has no token
        messages.map(({ body }) => done({ writes: [{ put: cars, item: body }] })),
    });
    defineConsumer({
      name: 'consumer',
      events: copyJob,
      uses: [cars],
      // @ts-expect-error cars has no token
      handle: async (_, { done }) => done({ writes: [{ put: cars, item: body }] }),
    });
  });

  it('is refused by local.tables.commit and by transactItems', () => {
    // @ts-expect-error cars has no token
    void local.tables.commit([{ put: cars, item: body }]);
    // @ts-expect-error cars has no token
    void transactItems([{ put: cars, item: body }], backend);
  });

  it('is refused in a list of writes that is computed', () => {
    const puts = [body].map((item) => ({ put: cars, item }));
    // @ts-expect-error cars has no token
    done({ writes: puts });
    // @ts-expect-error cars has no token
    done({ writes: [{ put: tokens, item: body }, ...puts] });
    // @ts-expect-error cars has no token
    done({ writes: [flag ? { put: cars, item: body } : { delete: cars, key }] });
    // @ts-expect-error cars has no token
    done({ writes: flag ? [{ put: cars, item: body }] : [] });
  });

  it('is refused if the schema is a union, or comes from Valibot or ArkType', () => {
    const valibot = defineTable({ name: 'v', item: v.object({ id: v.string() }), partitionKey });
    const arkType = defineTable({ name: 'a', item: type({ id: 'string' }), partitionKey });
    // @ts-expect-error no member of the union has a plate or a token
    done({ writes: [{ put: vehicles, item: { ...read(vehicles), ...body } }] });
    // @ts-expect-error the schema lists only the id
    done({ writes: [{ put: valibot, item: body }] });
    // @ts-expect-error the schema lists only the id
    done({ writes: [{ put: arkType, item: body }] });
  });
});

describe('a field that the schema computes', () => {
  it('must be left out of a row that is put back', () => {
    const item = z.object({ id, sealed: z.string() }).transform((row) => ({ ...row, iban: '' }));
    const payees = defineTable({ name: 'payees', item, partitionKey });
    const { iban, ...stored } = read(payees);
    done({ writes: [{ put: payees, item: stored }] });
    // @ts-expect-error only the schema's output has the iban
    done({ writes: [{ put: payees, item: { ...read(payees), sealed: '' } }] });
  });

  it("is accepted if the schema's input lists it", () => {
    const item = Car.extend({ ttl: z.int().optional() }).transform((row) => ({ ...row, ttl: 1 }));
    const rentals = defineTable({ name: 'rentals', item, partitionKey });
    done({ writes: [{ put: rentals, item: read(rentals) }] });
  });
});

describe('a correct write', () => {
  it('may have any field if the schema allows every name', () => {
    const catchall = defineTable({ name: 'c', item: Car.catchall(z.string()), partitionKey });
    const untyped = defineTable({ name: 'u', item: z.any(), partitionKey });
    const valibot = defineTable({
      name: 'v',
      item: v.looseObject({ id: v.string() }),
      partitionKey,
    });
    const anyTable: Table = cars;
    done({ writes: [{ put: loose, item: body }] });
    done({ writes: [{ update: loose, key, set: body }] });
    done({ writes: [{ put: catchall, item: body }] });
    done({ writes: [{ put: untyped, item: body }] });
    done({ writes: [{ put: valibot, item: body }] });
    void local.tables.commit([{ put: anyTable, item: body }]);
  });

  it('may have the fields of any member of a union', () => {
    done({ writes: [{ put: vehicles, item: read(vehicles) }] });
    done({ writes: [{ update: vehicles, key, set: { tons: 1 } }] });
  });

  it('may put back a row of a branded or read-only schema', () => {
    const branded = defineTable({ name: 'branded', item: Car.brand<'car'>(), partitionKey });
    const frozen = defineTable({ name: 'frozen', item: Car.readonly(), partitionKey });
    done({ writes: [{ put: branded, item: read(branded) }] });
    done({ writes: [{ put: frozen, item: read(frozen) }] });
  });

  it('may use a value from which the unlisted fields have been removed', () => {
    const { token, ...rest } = body;
    done({ writes: [{ put: cars, item: rest }] });
    done({ writes: [{ put: cars, item: Car.parse(body) }] });
  });

  it('may have field names that are only known at run time', () => {
    const name: string = 'plate';
    done({ writes: [{ update: cars, key, set: { [name]: 'a' } }] });
    done({ writes: [{ update: cars, key, set: Object.fromEntries([[name, 'a']]) }] });
    done({ writes: [{ put: cars, item: Car.loose().parse(car) }] });
    done({ writes: [{ put: cars, item: JSON.parse('{}') }] });
  });

  it('may be in a list with writes to other tables', () => {
    // The compiler adds `token?: undefined` to the type of the first item.
    const mixed = [
      { put: cars, item: { id: '', plate: '', note: '' } },
      { put: tokens, item: { id: '', plate: '', token: '' } },
    ];
    const annotated: Write<typeof cars | typeof tokens>[] = [];
    done({ writes: mixed });
    done({ writes: [...annotated, { put: tokens, item: body }] });
    done({ writes: [flag ? { put: cars, item: car } : { put: tokens, item: body }] });
  });

  it('may be made by a generic helper', () => {
    type Cars<Row> = Table<'cars', Row, Row, 'id', never, 'write'>;
    void (<Row extends Car>(item: Row) => done({ writes: [{ put: cars, item }] }));
    void (<Row extends Car>(set: Partial<Row>) => done({ writes: [{ update: cars, key, set }] }));
    void (<Row extends Car>(items: Row[]) =>
      done({ writes: items.map((item) => ({ put: cars, item })) }));
    void (<Row extends Car>(table: Cars<Row>, item: Row) =>
      done({ writes: [{ put: table, item }] }));
  });
});

// use-a-table.md recommends a cast for these writes. If one of them compiles without it, update that page.
describe('a correct write needs a cast', () => {
  it('in a helper that is generic over its table and adds a field', () => {
    type Cars<Row> = Table<'cars', Row, Row, 'id', never, 'write'>;
    void (<Row extends Car>(table: Cars<Row>, key: Pick<Row, 'id'>, set: Partial<Row>) => {
      const write = { update: table, key, set: { ...set, note: '' } };
      // @ts-expect-error the compiler can't list the fields of an unknown table
      done({ writes: [write] });
      done({ writes: [write as Write<typeof table>] });
    });
  });
});

// use-a-table.md warns of these mistakes. If one of them stops compiling, remove it from that page too.
describe('the compiler does not see an unlisted field', () => {
  it('inside a nested object', () => {
    const owners = defineTable({ name: 'owners', item: z.object({ id, car: Car }), partitionKey });
    done({ writes: [{ put: owners, item: { id: '', car: body } }] });
  });

  it('in a generic helper', () => {
    const save = <Row extends Car>(item: Row) => done({ writes: [{ put: cars, item }] });
    save(body);
  });

  it('in a value or a write that was first given a narrower type', () => {
    const narrowed: Car = body;
    const write: Write<typeof cars> = { put: cars, item: body };
    done({ writes: [{ put: cars, item: narrowed }] });
    done({ writes: [write] });
  });

  it('in the fields of a projection', () => {
    const { id, ...fields } = body;
    const change = () => ({ kind: 'put', key: { id }, fields }) as const;
    snapshotProjection({ name: 'list', events: copyJob, table: cars, change });
  });

  it('in the amounts that a delta projection adds', () => {
    const change = () => ({ kind: 'add', key, add: { visits: 1 } }) as const;
    deltaProjection({ name: 'sums', events: copyJob, table: cars, change });
  });

  it("in the writes of a delta projection's onGap", () => {
    deltaProjection({
      name: 'sums',
      events: copyJob,
      table: cars,
      change: () => ({ kind: 'skip' }),
      onGap: async ({ lastSequence }) => ({ writes: [{ put: cars, item: body }], lastSequence }),
    });
  });
});
