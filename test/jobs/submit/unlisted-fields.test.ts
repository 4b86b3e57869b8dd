import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  createJobs,
  days,
  declareJob,
  defineJob,
  type Json,
  minutes,
  type Schema,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

type Case = [title: string, schema: Schema<unknown, unknown>, input: Json, field?: string];

const defineOrder = (input: Schema<unknown, unknown>) =>
  defineJob({ name: 'order', input: input as Schema<Json, unknown>, async run() {} });

const Order = z.object({ id: z.string() });
const withCard = { id: '1', card: '4242' };

describe("a field that the input's schema doesn't list", () => {
  class Wrapper {
    readonly #value: unknown;
    constructor(value: unknown) {
      this.#value = value;
    }
    read = () => this.#value;
  }

  // biome-ignore format: each case is easier to compare on one line.
  it.each<Case>([
    ['Zod', Order, withCard, 'input.card'],
    ['Valibot', v.object({ id: v.string() }), withCard, 'input.card'],
    ['ArkType', type({ id: 'string' }), withCard, 'input.card'],
    ["ArkType's 'delete'", type({ id: 'string', '+': 'delete' }), withCard, 'input.card'],
    ['a union of ArkType', type({ id: 'string' }).or('null').array(), [null, withCard], 'input[1].card'],
    ['a union', z.union([z.string(), Order]), withCard, 'input.card'],
    ['a union with a transform', z.union([z.string(), Order.transform(({ id }) => id)]), withCard, 'input.card'],
    ['a preprocessor', z.preprocess((raw) => raw, Order), withCard, 'input.card'],
    ['a tuple', z.tuple([Order]), [withCard], 'input[0].card'],
    ['an empty object', z.object({}), withCard, 'input.card'],
    ['a list', z.object({ all: z.array(Order) }), { all: [withCard] }, 'input.all[0].card'],
    ['a record', z.record(z.string(), Order), { first: withCard }, 'input.first.card'],
    ['a transform to a string', Order.transform(({ id }) => id), withCard, 'input.card'],
    ['a transform to a class', Order.transform((order) => new Wrapper(order)), withCard, 'input.card'],
    ['a renamed object', z.object({ a: Order }).transform(({ a }) => ({ b: a })), { a: withCard }, 'input.a.card'],
  ])('is refused with %s, and nothing is stored', async (_, schema, input, field) => {
    const order = defineOrder(schema);
    await using local = await startLocal({ jobs: [order] });

    const error = await local.jobs.submit(order, { key: 'a', input }).catch((error) => error);

    expect(error).toMatchObject({ code: 'input-invalid' });
    expect(error.message).toContain(`has the field ${field},`);
    expect(error.message).toMatch(/Leave the field out\. If it .* is no secret.* also pass them to your code/);
    expect(error.message).not.toContain('4242');
    expect(await local.jobs.get(order, 'a')).toBeUndefined();
  });

  // biome-ignore format: each case is easier to compare on one line.
  it.each<Case>([
    ['a loose object', Order.loose(), withCard],
    ["ArkType's index signature", type({ id: 'string', '[string]': 'unknown' }), withCard],
    ["ArkType's unknown", type({ meta: 'unknown', any: 'object' }), { meta: withCard, any: withCard }],
    ['a transform that renames it', Order.transform(({ id }) => ({ key: id })), { id: '1' }],
    ['a transform that hides it', z.object({ a: z.unknown() }).transform(() => ({})), { a: withCard }],
    ['a transform that picks from a loose object', z.looseObject({}).transform(({ a }) => Object(a).id), { a: withCard }],
    ["two members of ArkType's union", type({ id: 'string' }).or({ card: 'string' }), withCard],
    ['a class that keeps it', z.unknown().transform((raw) => new Wrapper(raw)), withCard],
    ['a preprocessor that reads it', z.preprocess((raw: typeof withCard) => ({ id: raw.id + raw.card }), Order), withCard],
    ['a transform that filters a list', z.array(Order).transform((all) => all.slice(1)), [{ id: '1' }, { id: '2' }]],
  ])('counts as listed in %s', async (_, schema, input) => {
    const order = defineOrder(schema);
    await using local = await startLocal({ jobs: [order] });

    await local.jobs.submit(order, { key: 'a', input });

    expect(await local.jobs.readInput(order, 'a')).toEqual(input);
  });

  it("doesn't stop a job that another schema has submitted, nor its retry", async () => {
    const seen: unknown[] = [];
    const order = defineJob({
      name: 'order',
      input: Order,
      retry: { maxAttempts: 1 },
      async run({ input }) {
        if (seen.push(input) === 1) throw new Error('a bug');
      },
    });
    await using local = await startLocal({ jobs: [order] });
    const loose = declareJob({ name: 'order', input: Order.loose() });

    await createJobs(local.backend).submit(loose, { key: 'a', input: withCard });
    await local.runUntilIdle();
    await local.jobs.retry(order, 'a');
    await local.runUntilIdle();

    expect(seen).toEqual([{ id: '1' }, { id: '1' }]);
  });

  it("doesn't stop a list of children that has begun", async () => {
    let schema: z.ZodType<{ id: string }, { id: string }> = Order.loose();
    const child = defineJob({ name: 'child', input: Order, async run() {} });
    const parent = defineJob({
      name: 'parent',
      input: z.null(),
      uses: [child],
      async run(job) {
        const declared = declareJob({ name: 'child', input: schema });
        schema = Order;
        const requests = Array.from({ length: 21 }, () => ({
          input: Order.loose().parse(withCard),
        }));
        return (await job.all('children', declared, requests)).succeeded;
      },
    });
    await using local = await startLocal({ jobs: [parent, child] });
    // The parent's first write claims it, and its second write starts 20 of the children.
    local.faults.crash({ at: 'commit', when: 'after', functionName: 'job-parent', nth: 2 });

    await local.jobs.submit(parent, { key: 'a', input: null });
    await local.clock.advance(minutes(30));

    expect(await local.jobs.get(parent, 'a')).toMatchObject({ output: 21 });
  });
});

it("refuses a notification with a field that its schema doesn't list", async () => {
  const order = defineJob({
    name: 'order',
    input: z.null(),
    notifications: { paid: Order },
    run: (job) => job.sleep('wait', days(1)),
  });
  await using local = await startLocal({ jobs: [order] });
  await local.jobs.submit(order, { key: 'a', input: null });
  const data: z.input<typeof Order> = withCard;

  await expect(
    local.jobs.notify(order, 'a', { name: 'paid', id: '1', data }),
  ).rejects.toMatchObject({
    code: 'notification-invalid',
    message: expect.stringContaining('data.card'),
  });
});
