import { type } from 'arktype';
import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import * as z3 from 'zod/v3';
import { days, defineJob, hours, type Json, minutes, type Schema } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

let count = 0;
const generate = () => `code-${++count}`;
const Code = z.string().default(generate);
const Voucher = z.object({ code: Code });

/** Starts a job that sleeps between two attempts. `inputs` gets the input of each attempt. */
async function start(schema: Schema<unknown, unknown>, input: Json = {}, fails = () => false) {
  const inputs: unknown[] = [];
  const voucher = defineJob({
    name: 'voucher',
    input: schema as Schema<Json, unknown>,
    retry: { maxAttempts: 1 },
    async run(job) {
      inputs.push(job.input);
      await job.step('register', () => 1);
      await job.sleep('wait', hours(3));
      if (fails()) throw new Error('a bug');
    },
  });
  const local = await startLocal({ jobs: [voucher] });
  await local.jobs.submit(voucher, { key: 'a', input });
  return { ...local, voucher, inputs };
}

describe("an input's generated default", () => {
  const createDate = () => new Date(Date.UTC(2030, 0, ++count));
  const Gift = z.object({ kind: z.literal('gift'), code: Code });

  // biome-ignore format: each case is easier to compare on one line.
  it.each<[string, Schema<unknown, unknown>, Json?]>([
    ['Zod', Voucher],
    ['Zod 3', z3.object({ code: z3.string().default(generate) })],
    ['Valibot', v.object({ code: v.optional(v.string(), generate) })],
    ['an asynchronous function', v.objectAsync({ code: v.optionalAsync(v.string(), async () => generate()) })],
    ['ArkType', type({ code: ['string', '=', generate] })],
    ['a list', z.array(Voucher), [{}, { code: 'mine' }, {}]],
    ['a list that is too long for the row', z.array(Voucher), Array(200).fill({})],
    ['a union', z.discriminatedUnion('kind', [z.object({ kind: z.literal('plain') }), Gift]), { kind: 'gift' }],
    ['the default of an object', z.object({ voucher: Voucher.prefault({}) })],
    ['a transform', Voucher.transform(({ code }) => ({ url: `/${code}` }))],
    ['a transformed field', z.object({ code: Code.transform((code) => `${code}!`) })],
    ['a Date', z.object({ at: z.string().transform((text) => new Date(text)).default(createDate), on: z.coerce.date().default(createDate) })],
  ])('stays the same in every attempt, with %s', async (_, schema, input = {}) => {
    await using local = await start(schema, input);

    await local.clock.advance(hours(4));

    expect(local.inputs).toEqual([local.inputs[0], local.inputs[0]]);
    expect(JSON.stringify(local.inputs[0])).toMatch(/code-\d+|20\d\d-/);
    expect(await local.jobs.readInput(local.voucher, 'a')).toEqual(input);
  });

  it('stays the same if it comes from a clock that rarely ticks', async () => {
    let today = '2030-01-01';
    await using local = await start(z.object({ day: z.string().default(() => today) }));

    await local.clock.advance(minutes(1));
    today = '2030-01-02';
    await local.clock.advance(hours(4));

    expect(local.inputs).toEqual([{ day: '2030-01-01' }, { day: '2030-01-01' }]);
  });

  it('stays the same after a crash in the first step', async () => {
    await using local = await start(Voucher);
    local.faults.crash({ at: 'save', when: 'before' });

    await local.clock.advance(hours(4));

    expect(local.inputs).toEqual(Array(3).fill(local.inputs[0]));
  });

  it('stays the same after a correction that leaves it out', async () => {
    let isBroken = true;
    await using local = await start(
      Voucher.extend({ to: z.string() }),
      { to: 'typo' },
      () => isBroken,
    );
    await local.clock.advance(hours(4));
    isBroken = false;

    await local.jobs.retry(local.voucher, 'a', { input: { to: 'ada' } });
    await local.runUntilIdle();

    expect(local.inputs.at(-1)).toEqual({ ...Object(local.inputs[0]), to: 'ada' });
  });

  it("isn't passed on to another item of a corrected list", async () => {
    let isBroken = true;
    await using local = await start(
      z.array(Voucher.extend({ to: z.string() })),
      [{ to: 'ada' }],
      () => isBroken,
    );
    await local.clock.advance(hours(4));
    isBroken = false;

    await local.jobs.retry(local.voucher, 'a', { input: [{ to: 'bob' }] });
    await local.runUntilIdle();

    const [[ada], , [bob]] = local.inputs as [[{ code: string }], unknown, [{ code: string }]];
    expect(bob).toMatchObject({ to: 'bob' });
    expect(bob.code).not.toBe(ada.code);
  });

  it("doesn't turn the input into another member of a union", async () => {
    const existing = z.object({ code: z.string() });
    await using local = await start(existing.or(Voucher.extend({ to: z.string() })), { to: 'ada' });

    await local.clock.advance(minutes(1));

    expect(local.inputs).toMatchObject([{ to: 'ada' }]);
  });

  it("isn't generated if the input has the field", async () => {
    const create = vi.fn(generate);
    await using local = await start(z.object({ code: z.string().default(create) }), {
      code: 'mine',
    });
    create.mockClear();

    await local.clock.advance(hours(4));

    expect(local.inputs).toHaveLength(2);
    expect(create).not.toHaveBeenCalled();
  });

  it("doesn't make a repeated submission conflict, and differs for another job", async () => {
    await using local = await start(Voucher);
    await local.clock.advance(minutes(1));

    expect(await local.jobs.submit(local.voucher, { key: 'a', input: {} })).toMatchObject({
      created: false,
    });
    await local.jobs.submit(local.voucher, { key: 'b', input: {} });
    await local.clock.advance(minutes(1));

    expect(local.inputs[1]).not.toEqual(local.inputs[0]);
  });

  it.each([1, 200])('is erased with its job, in a list of %d', async (length) => {
    await using local = await start(z.array(Voucher), Array(length).fill({}), () => true);
    await local.clock.advance(hours(4));

    await local.jobs.erase(local.voucher, 'a');
    await local.clock.advance(days(3));

    expect(JSON.stringify(await Array.fromAsync(local.backend.store.scan('jobs')))).not.toContain(
      'code-',
    );
    expect(await Array.fromAsync(local.backend.bucket.list('results/'))).toEqual([]);
  });

  it("stays the same in a notification's data", async () => {
    const codes: unknown[] = [];
    const order = defineJob({
      name: 'order',
      input: z.null(),
      notifications: { paid: Voucher },
      async run(job) {
        codes.push((await job.waitFor('paid', { timeout: days(1) }))?.data.code);
        await job.sleep('wait', minutes(1));
      },
    });
    await using local = await startLocal({ jobs: [order] });
    await local.jobs.submit(order, { key: 'a', input: null });

    await local.jobs.notify(order, 'a', { name: 'paid', id: '1', data: {} });
    await local.clock.advance(minutes(5));

    expect(codes).toEqual([expect.stringContaining('code-'), codes[0]]);
  });
});

it('stores neither a constant default nor a computed field, and sends no request for them', async () => {
  const countWrites = async (schema: Schema<unknown, unknown>) => {
    await using local = await start(schema);
    using commit = vi.spyOn(local.backend.store, 'commit');
    await local.clock.advance(hours(4));
    return commit.mock.calls.length;
  };
  const Constant = z.object({
    currency: z.string().default('EUR'),
    hook: z.string().default('https://hooks.example/1800000000/secret'),
    version: z.string().default('2024-06-20'),
    bytes: z.int().default(2048),
    tags: z.array(Code).default([]),
  });

  const bare = await countWrites(z.object({}));

  expect(await countWrites(Constant.transform((input) => ({ ...input, secret: generate() })))).toBe(
    bare,
  );
  expect(await countWrites(Voucher)).toBe(bare + 1);
});
