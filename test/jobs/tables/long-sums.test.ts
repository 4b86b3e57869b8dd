import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  defineJob,
  defineTable,
  LongDecimal,
  type Schema,
  streamHandler,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { dynamodbRecord } from '../../batch/streams/events.ts';
import { contextWithoutDeadline } from '../../support/sqs-events.ts';

const Total = z.object({ id: z.string(), dollars: z.number() });
const key = { id: 'ada' };
const sum = '103.3000000000000003';

/** Stores `sum`, together with the attribute `note`. The job `copy` reads that row and puts it back. */
async function startWithSum(item: Schema<unknown, unknown>) {
  const totals = defineTable({ name: 'totals', item: item as typeof Total, partitionKey: 'id' });
  const copy = defineJob({
    name: 'copy',
    input: z.null(),
    uses: [totals],
    async run(job) {
      for await (const row of job.tables.scan(totals))
        await job.commit('put', [{ put: totals, item: row }]);
    },
  });
  const local = await startLocal({ jobs: [copy] });
  await local.backend.store.commit([
    { kind: 'put', table: 'totals', key, fields: { note: 'new' }, when: [] },
  ]);
  for (const dollars of [100, 3 * 1.1])
    await local.tables.commit([{ update: totals, key, add: { dollars } }]);
  return { ...local, totals, copy };
}

describe('a sum with more digits than a number holds', () => {
  it.each([
    ['Zod', Total],
    ['Valibot', v.object({ id: v.string(), dollars: v.number() })],
    ['a union', z.union([z.object({ name: z.string() }), Total])],
  ])('is rounded for a number of %s', async (_, item) => {
    await using local = await startWithSum(item);
    const row = { ...key, dollars: 103.3 };

    expect(await local.tables.get(local.totals, key)).toEqual(row);
    expect(await local.tables.query(local.totals, key).toArray()).toEqual([row]);
  });

  it('keeps its digits if the schema accepts them', async () => {
    await using local = await startWithSum(
      Total.extend({ dollars: z.number().or(z.instanceof(LongDecimal)) }),
    );

    expect(String((await local.tables.get(local.totals, key))?.dollars)).toBe(sum);
  });

  it('is not blamed if another attribute is wrong', async () => {
    await using local = await startWithSum(Total);
    const item = Total.extend({ name: z.string() });
    const stricter = defineTable({ name: 'totals', item, partitionKey: 'id' });

    await expect(local.tables.get(stricter, key)).rejects.toThrow(/"totals": name: [^;]*$/);
  });

  it('does not let a put erase an attribute that the schema has hidden', async () => {
    await using local = await startWithSum(Total);

    await local.jobs.submit(local.copy, { key: 'a', input: null });
    await local.runUntilIdle();

    expect(await local.jobs.get(local.copy, 'a')).toMatchObject({
      failure: { message: expect.stringContaining('would erase "note"') },
    });
  });

  it('is rounded in both images of a stream, at any depth, while other values stay', async () => {
    const image = {
      days: { L: [{ M: { dollars: { N: sum } } }] },
      prices: { NS: [sum] },
      id: { N: '9007199254740993' },
      hash: { B: 'AQ==' },
      note: { NULL: true },
    };
    const Row = z.looseObject({
      days: z.array(z.object({ dollars: z.number() })),
      prices: z.set(z.number()),
    });
    const bodies: unknown[] = [];
    const handler = streamHandler({
      source: 'dynamodb',
      schema: z.object({ old: Row, new: Row }),
      handle: async ({ body }) => void bodies.push(body),
    });
    const record = dynamodbRecord('A1', 1);
    record.dynamodb = { ...record.dynamodb, OldImage: image, NewImage: image };

    await handler({ Records: [record] }, contextWithoutDeadline);

    const row = {
      days: [{ dollars: 103.3 }],
      prices: new Set([103.3]),
      id: 9007199254740993n,
      hash: Uint8Array.of(1),
      note: null,
    };
    expect(bodies).toEqual([{ old: row, new: row }]);
  });
});
