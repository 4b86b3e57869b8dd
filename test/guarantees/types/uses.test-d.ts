import { expectTypeOf, it } from 'vitest';
import * as z from 'zod';
import { type Attempt, defineJob, defineQueue, defineTable, type Job } from '../../../lib/index.ts';
import type { InUses } from '../../../lib/jobs/tables/uses.ts';
import type { Write } from '../../../lib/jobs/tables/writes.ts';

const sellers = defineTable({
  name: 'sellers',
  item: z.object({
    sellerId: z.string(),
    balance: z.number(),
    paid: z.number().default(0),
    since: z.iso
      .date()
      .transform((text) => new Date(text))
      .optional(),
  }),
  partitionKey: 'sellerId',
});
const entries = defineTable({
  name: 'entries',
  item: z.object({ sellerId: z.string(), number: z.number(), note: z.string() }),
  partitionKey: 'sellerId',
  sortKey: { name: 'number', type: 'number' },
});
const input = z.object({ sellerId: z.string() });
const statement = defineJob({
  name: 'statement',
  input: z.object({ month: z.string(), sellerId: z.string() }),
  run: async () => ({ paid: 1 }),
});
const request = { key: 'a', input: { month: '2026-01', sellerId: 'ann' } };

const readSeller = (job: Attempt<{ sellerId: string }, typeof sellers.readOnly>) =>
  job.tables.get(sellers, job.input);

it('refuses a table or job that is not in uses', () => {
  defineJob({
    name: 'without-uses',
    input,
    async run(job) {
      // @ts-expect-error the job is not in uses
      await job.call('child', statement, request);
      // @ts-expect-error the job is not in uses
      await job.commit('submit', [{ submit: statement, ...request }]);
      // @ts-expect-error the table is not in uses
      await job.tables.get(sellers, job.input);
      // @ts-expect-error the helper needs a table that is not in uses
      await readSeller(job);
      // @ts-expect-error the table is not in uses
      return job.complete({ writes: [{ delete: sellers, key: job.input }] });
    },
  });
  defineQueue({
    name: 'without-uses',
    schema: input,
    // @ts-expect-error the table is not in uses
    handle: async ({ body }, { done }) => done({ writes: [{ delete: sellers, key: body }] }),
  });
});

it('accepts each of several tables and jobs', () => {
  const uses = [sellers, entries.readOnly, statement];
  const writes = [
    { delete: sellers, key },
    { submit: statement, ...request },
  ] as const;
  defineJob({ name: 'a', input, uses, run: async (job) => job.complete({ writes }) });
  defineQueue({ name: 'a', schema: input, uses, handle: async (_, { done }) => done({ writes }) });
});

it('says in the compiler’s message what to add', () => {
  type Deletion = Extract<Write<typeof sellers, typeof sellers.readOnly>, { delete: unknown }>;

  expectTypeOf<InUses<typeof statement, typeof sellers>>().toEqualTypeOf<'add statement to uses'>();
  expectTypeOf<Deletion['delete']>().toEqualTypeOf<'add sellers to uses, without readOnly'>();
});

it('refuses a write to a table that may only be read, and a wrong input', () => {
  defineJob({
    name: 'read-only',
    input,
    uses: [sellers.readOnly, statement],
    async run(job) {
      await readSeller(job);
      await job.call('child', statement, request);
      // @ts-expect-error the table may only be read
      await job.commit('write', [{ update: sellers, key: job.input, add: { paid: 1 } }]);
      // @ts-expect-error the month is missing
      await job.all('children', statement, [{ input: { sellerId: 'ann' } }]);
      // @ts-expect-error the month is missing
      await job.commit('submit', [{ submit: statement, key: 'a', input: job.input }]);
    },
  });
});

declare const job: Attempt<
  { sellerId: string },
  typeof sellers | typeof entries | typeof statement
>;
const key = { sellerId: 'ann' };

it('checks a write against the schema of its table', async () => {
  // @ts-expect-error a misspelled attribute
  await job.commit('a', [{ update: sellers, key, add: { balanse: 1 } }]);
  // @ts-expect-error a misspelled attribute beside a right one
  await job.commit('a', [{ update: sellers, key, set: { paid: 1, balanse: 1 } }]);
  // @ts-expect-error the wrong key
  await job.commit('a', [{ delete: sellers, key: { pk: 'ann' } }]);
  // @ts-expect-error the sort key is missing
  await job.commit('a', [{ delete: entries, key }]);
  // @ts-expect-error nothing can be added to a text
  await job.commit('a', [{ update: sellers, key, add: { since: 1 } }]);
  // @ts-expect-error the schema requires the balance
  await job.commit('a', [{ update: sellers, key, remove: ['balance'] }]);
  // @ts-expect-error the balance is a number
  await job.commit('a', [{ check: sellers, key, when: { balance: { gte: '1' } } }]);
  // @ts-expect-error a misspelled field
  await job.commit('a', [{ update: sellers, key, sett: { paid: 1 } }]);
  // @ts-expect-error the balance is missing
  await job.commit('a', [{ put: sellers, item: key }]);
});

it('writes the input of the schema, and reads its output', async () => {
  await job.commit('a', [{ put: sellers, item: { ...key, balance: 0, since: '2026-01-01' } }]);
  await job.commit('a', [{ update: sellers, key, add: { paid: 1 }, remove: ['since'] }]);
  // @ts-expect-error it is stored as text
  await job.commit('a', [{ update: sellers, key, set: { since: new Date() } }]);

  const seller = await readSeller(job);
  expectTypeOf(seller?.since).toEqualTypeOf<Date | undefined>();
  expectTypeOf<NonNullable<typeof seller>['paid']>().toEqualTypeOf<number>();
});

it('accepts several tables and a job in one list, and a list that is computed', async () => {
  const old = await job.step('read', () =>
    job.tables.query(entries, { ...key, number: { lte: 9 } }).toArray(),
  );
  await job.commit(
    'clean',
    old.map(({ number }) => ({ delete: entries, key: { ...key, number } })),
  );
  await job.commit('book', [
    { put: entries, item: { ...key, number: 10, note: 'closed' }, when: 'absent' },
    {
      update: sellers,
      key,
      set: { balance: 0 },
      when: [{ paid: { exists: false } }, { paid: { lt: 5 } }],
    },
    { submit: statement, ...request },
  ]);
  const deletions = old.map(({ number }) => ({ delete: entries, key: { ...key, number } }));
  await job.commit('spread', [...deletions, { delete: sellers, key, when: 'exists' }]);
  await job.commit('maybe', old.length > 0 ? [{ submit: statement, ...request }] : []);
  // @ts-expect-error the sort key is missing
  await job.commit('spread', [...deletions, { delete: entries, key }]);
  // @ts-expect-error it names no table
  await job.commit('none', [{ key }]);
  // @ts-expect-error a number has no prefix
  job.tables.query(entries, { ...key, number: { beginsWith: '1' } });
});

it('types the rows of a table that holds several kinds', async () => {
  const keys = { PK: z.string(), SK: z.string() };
  const item = z.union([
    z.object({ ...keys, cents: z.number() }),
    z.object({ ...keys, name: z.string() }),
  ]);
  const shop = defineTable({ name: 'shop', item, partitionKey: 'PK', sortKey: 'SK' });
  defineJob({
    name: 'shop',
    input,
    uses: [shop],
    run: (job) =>
      job.commit('a', [
        { update: shop, key: { PK: 'a', SK: 'a' }, add: { cents: 1 }, when: { cents: { gt: 0 } } },
        { put: shop, item: { PK: 'a', SK: 'b', name: 'Ann' } },
      ]),
  });
});

it('checks the keys and the values of a table', () => {
  const item = z.object({ id: z.string(), count: z.number() });
  // @ts-expect-error the schema has no such attribute
  defineTable({ name: 'a', item, partitionKey: 'pk' });
  // @ts-expect-error a name alone means a string
  defineTable({ name: 'a', item, partitionKey: 'count' });
  // @ts-expect-error DynamoDB can't store a Date
  defineTable({ name: 'a', item: item.extend({ at: z.date() }), partitionKey: 'id' });
});

it('gives children typed outputs', async () => {
  expectTypeOf(await job.call('one', statement, request)).toEqualTypeOf<{ paid: number }>();
  for await (const child of (await job.all('many', statement, [request])).results())
    if (child.status === 'succeeded') expectTypeOf(child.output).toEqualTypeOf<{ paid: number }>();
});

const page = defineJob({
  name: 'page',
  input: z.object({ from: z.number() }),
  async run(job) {
    const next = { input: { from: job.input.from + 100 } };
    await job.submit('next', page, next);
    await job.commit('next', [{ submit: page, key: 'next', ...next }]);
    return { from: job.input.from };
  },
});

it('lets a job start itself without uses and without an annotation', () => {
  expectTypeOf(page).toExtend<Job<'page', { from: number }, { from: number }>>();
});
