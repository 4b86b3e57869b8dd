import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { type Attempt, defineJob, defineQueue, defineTable, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const key = { id: 'a' };
const fields = { id: z.string(), version: z.number(), note: z.string().optional() };
const describeDocs = (item: z.ZodType<object, { id: string }>) =>
  defineTable({ name: 'docs', partitionKey: 'id', item });
const docs = describeDocs(z.object(fields));
type Docs = typeof docs;

/** Lets a job change a row that other code has stored. Returns the row afterwards, and why the job has failed. */
async function change(
  table: Docs,
  stored: object,
  run: (job: Attempt<null>, row: object) => unknown,
) {
  const edit = defineJob({
    name: 'edit',
    input: z.null(),
    uses: [table],
    run: async (job) => (await run(job, Object(await job.tables.get(table, key)))) as null,
  });
  await using local = await startLocal({ jobs: [edit] });
  await local.backend.store.commit([
    { kind: 'put', table: 'docs', key, fields: { version: 1, ...stored }, when: [] },
  ]);
  await local.jobs.submit(edit, { key: 'a', input: null });
  await local.runUntilIdle();
  const job = await local.jobs.get(edit, 'a');
  return {
    row: local.row('docs', key),
    error: job?.status === 'failed' ? job.failure.message : undefined,
  };
}

const commit = (job: Attempt<null>, write: object) => job.commit('save', [write] as never);

const putAgain = (table: Docs, stored: object, changes: object = {}) =>
  change(table, stored, (job, row) =>
    commit(job, { put: table, item: { ...row, version: 2, ...changes } }),
  );

describe('an attribute that the schema does not list', () => {
  const stored = { GSI1PK: 'team' };
  const refused = {
    row: { ...key, ...stored, version: 1 },
    error: expect.stringMatching(/would erase "GSI1PK".*Use update.*z\.looseObject/),
  };
  const kept = { row: { ...key, ...stored, version: 2 } };

  it('is not erased by a put in job.commit', async () => {
    expect(await putAgain(docs, stored)).toEqual(refused);
  });

  it('is not erased by a put in job.complete', async () => {
    const result = await change(docs, stored, (job, item) =>
      job.complete({ writes: [{ put: docs, item }] as never }),
    );

    expect(result).toEqual(refused);
  });

  it.each(['sleep', 'retry'])(
    'is not erased if a step has read the row before a %s',
    async (pause) => {
      const edit = defineJob({
        name: 'edit',
        input: z.null(),
        uses: [docs],
        async run(job) {
          const row = await job.step('read', async () => ({
            ...(await job.tables.get(docs, key)),
            ...key,
          }));
          if (pause === 'sleep') await job.sleep('pause', seconds(600));
          else if (job.generation === 1) throw new Error('try again');
          await job.commit('save', [{ put: docs, item: row }]);
        },
      });
      await using local = await startLocal({ jobs: [edit] });
      await local.tables.commit([{ put: docs, item: refused.row }]);

      await local.jobs.submit(edit, { key: 'a', input: null });
      await local.clock.advance(seconds(700));

      expect(local.row('docs', key)).toEqual(refused.row);
      expect(await local.jobs.get(edit, 'a')).toMatchObject({
        failure: { message: refused.error },
      });
    },
  );

  it('is not erased from an element that moves forward in its list', async () => {
    const table = describeDocs(
      z.object({ ...fields, pages: z.array(z.object({ n: z.number() })) }),
    );
    const pages = [{ n: 1 }, { n: 2, etag: 'e' }];

    const { error } = await putAgain(table, { pages }, { pages: [{ n: 2 }] });

    expect(error).toContain('would erase "pages.1.etag"');
  });

  it('is not erased by a queue that puts what it has scanned', async () => {
    const edits = defineQueue({
      name: 'edits',
      parse: String,
      uses: [docs],
      async handle(_, { tables, done }) {
        const [row] = await tables.scan(docs).toArray();
        return done({ writes: [{ put: docs, item: { ...row, ...key } }] });
      },
    });
    await using local = await startLocal({ queues: [edits] });
    await local.tables.commit([{ put: docs, item: refused.row }]);

    await local.queue(edits).send('a', { group: 'a' });
    await local.runUntilIdle();

    expect(local.row('docs', key)).toEqual(refused.row);
    expect(local.telemetry('message-dead-lettered')).toMatchObject([
      { failure: { message: refused.error } },
    ]);
  });

  it('is not erased from a list that an update replaces', async () => {
    const table = describeDocs(
      z.object({ ...fields, pages: z.array(z.object({ n: z.number() })) }),
    );

    const { error } = await change(table, { pages: [{ n: 1, etag: 'e' }] }, (job) =>
      commit(job, { update: table, key, set: { pages: [{ n: 1 }, { n: 2 }] } }),
    );

    expect(error).toContain('would erase "pages.0.etag"');
  });

  it('is kept by an update, by a loose schema, and by a put that has it', async () => {
    const update = { update: docs, key, set: { version: 2 } };

    expect(await change(docs, stored, (job) => commit(job, update))).toEqual(kept);
    expect(await putAgain(describeDocs(z.looseObject(fields)), stored)).toEqual(kept);
    expect(await putAgain(docs, stored, stored)).toEqual(kept);
  });

  it('does not keep a put from dropping one that the schema lists', async () => {
    const put = { put: docs, item: kept.row };

    expect(await change(docs, { ...stored, note: 'n' }, (job) => commit(job, put))).toEqual(kept);
  });
});

it('puts a row whose schema has renamed an attribute', async () => {
  const old = z
    .object({ ...fields, memo: z.string() })
    .transform(({ memo, ...rest }) => ({ ...rest, note: memo }));

  const result = await putAgain(describeDocs(z.union([old, z.object(fields)])), { memo: 'n' });

  expect(result).toEqual({ row: { ...key, version: 2, note: 'n' } });
});

describe('a set', () => {
  const tagged = defineTable({
    name: 'docs',
    partitionKey: 'id',
    item: z.looseObject({ ...fields, tags: z.set(z.string()) }),
  }) as unknown as Docs;
  const stored = { tags: new Set(['draft']) };

  it('is still a set after a get and a put', async () => {
    expect(await putAgain(tagged, stored)).toEqual({ row: { ...key, ...stored, version: 2 } });
  });

  it('is written as it was at the call', async () => {
    const { row } = await change(tagged, stored, (job) => {
      const tags = new Set(['final']);
      const saved = commit(job, { update: tagged, key, set: { tags } });
      tags.add('later');
      return saved;
    });

    expect(row?.['tags']).toEqual(new Set(['final']));
  });

  it.each([[[]], [['a', 1]], [[{}]], [[Number.NaN]], [[1, 1n]], [['\ud800']]])(
    'of %o is refused, as DynamoDB would',
    async (members) => {
      const { error } = await putAgain(tagged, stored, { other: new Set<unknown>(members) });

      expect(error).toMatch(/item\.other is (a|an empty) set/);
    },
  );
});
