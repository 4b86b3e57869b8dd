import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { type Attempt, defineJob, defineTable, minutes } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';

const item = z.object({ id: z.string(), status: z.string() });
const orders = defineTable({ name: 'orders', partitionKey: 'id', item });
type Ship = Attempt<null, typeof orders>;

/** Starts a job on a table whose rows have an attribute that its schema doesn't list. */
async function start(code: (job: Ship) => Promise<unknown>, rowCount = 2) {
  const ship = defineJob({
    name: 'ship',
    input: z.null(),
    uses: [orders],
    run: async (job) => void (await code(job)),
  });
  const local = await startLocal({ jobs: [ship] });
  const fields = { status: 'open', GSI1PK: 'ada' };
  for (let id = 0; id < rowCount; id++)
    await local.backend.store.commit([
      { kind: 'put', table: 'orders', key: { id: `${id}` }, fields, when: [] },
    ]);
  await local.jobs.submit(ship, { key: 'a', input: null });
  await local.clock.advance(minutes(6));
  return { ...local, ship, read: () => local.jobs.get(ship, 'a') };
}

const read = (job: Ship, id = '0') => job.step(`read-${id}`, () => job.tables.get(orders, { id }));
const scan = (job: Ship, name = 'count') =>
  job.step(name, async () => (await job.tables.scan(orders).toArray()).length);
const wait = (job: Ship) => job.sleep('pause', minutes(5));
const put = (job: Ship, id = '0') =>
  job.commit('save', [{ put: orders, item: { id, status: 'shipped' } }]);

describe('an unlisted attribute of a row that a step has read', () => {
  const message = expect.stringMatching(
    /would erase "GSI1PK".*Use "update" and set only what changes\. If you would rather add the attribute to the schema, first read \S+#other-code-writes-the-same-rows/,
  );
  const failOnce = (job: Ship) =>
    job.step('call', ({ generation }) => {
      if (generation === 1) throw new Error('a passing fault');
    });

  it.each([
    ['a wait', wait],
    ['a failed attempt', failOnce],
  ])('is not erased by a put after %s', async (_, between) => {
    await using local = await start(async (job) => {
      await read(job);
      await between(job);
      await put(job);
    });

    expect(await local.read()).toMatchObject({ generation: 2, failure: { message } });
    expect(local.row('orders', { id: '0' })).toHaveProperty('GSI1PK');
  });

  it('is not erased if an operator retries the refused job', async () => {
    await using local = await start((job) => read(job).then(() => put(job)));

    await local.jobs.retry(local.ship, 'a');
    await local.runUntilIdle();

    expect(await local.read()).toMatchObject({ status: 'failed', failure: { message } });
    expect(local.row('orders', { id: '0' })).toHaveProperty('GSI1PK');
  });

  it.each<[string, string, (job: Ship) => Promise<unknown>]>([
    [
      'after a step that has scanned many rows',
      '99',
      (job) => scan(job).then(() => read(job, '99')),
    ],
    ['by a scan', '0', (job) => scan(job)],
    [
      'by one of many parallel steps',
      '0',
      (job) => Promise.all(Array.from({ length: 120 }, (_, id) => read(job, `${119 - id}`))),
    ],
  ])('is not erased if it was read %s', async (_, id, first) => {
    const code = async (job: Ship) => {
      await first(job);
      await wait(job);
      await put(job, id);
    };

    await using local = await start(code, 250);

    expect(await local.read()).toMatchObject({ failure: { message } });
  });
});

describe('a job that has read rows in part, and then waited', () => {
  it.each<[string, (job: Ship) => Promise<void>]>([
    ['replaces a row that it has never read', (job) => put(job, '1')],
    [
      'updates the row',
      (job) => job.commit('save', [{ update: orders, key: { id: '0' }, set: { status: 'sent' } }]),
    ],
  ])('%s', async (_, write) => {
    await using local = await start(async (job) => {
      await read(job);
      await wait(job);
      await write(job);
    });

    expect(await local.read()).toMatchObject({ status: 'succeeded' });
  });

  it('has saved at most 200 of them, so that its own row stays small', async () => {
    const code = async (job: Ship) => {
      await scan(job, 'first');
      await wait(job);
      await scan(job, 'second');
      await scan(job, 'third');
    };

    await using local = await start(code, 350);

    const row = local.row('jobs', { pk: `job#${(await local.read())?.id}`, sk: 'job' });
    expect(JSON.stringify(row).match(/"[0-9a-f]{12}"/g)).toHaveLength(200);
  });
});
