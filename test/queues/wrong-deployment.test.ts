import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { type Backend, defineJob, defineTable, hours } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';
import { definePlainTable, own } from '../support/tables.ts';

const rightWrite = { update: own, key: { pk: 'sum', sk: 'row' }, add: { count: 1 } };
const otherKeys = defineTable({
  name: 'own',
  item: z.looseObject({ pk: z.string() }),
  partitionKey: 'pk',
});
const wrongKey = { ...rightWrite, update: otherKeys as never, key: { pk: 'sum' } as never };
const undeployed = definePlainTable('none') as unknown as typeof own;

describe.each([
  ['table-unknown', { ...rightWrite, update: undeployed }],
  ['key-mismatched', wrongKey],
])('a deployment that causes %s', (code, wrongWrite) => {
  it.each(['writes', 'reads'])(
    'keeps the messages of a handler that %s until it is fixed',
    async (access) => {
      let write: typeof rightWrite = wrongWrite;
      const createHandler = (backend: Backend) =>
        createQueueHandler(
          {
            parse: String,
            retry: { maxAttempts: 1 },
            uses: [own, undeployed],
            async handle(_, { done }) {
              if (access === 'reads') await backend.store.read(write.update.name, write.key);
              return done({ writes: [write] });
            },
          },
          backend,
        );
      await using local = await startLocal({
        ...defineQueues({ 'sums.fifo': createHandler }, [own]),
      });
      await local.tables.commit([rightWrite]);
      for (const body of [1, 2]) await local.queue('sums.fifo').send(body, { group: 'A' });

      await local.clock.advance(hours(2));
      write = rightWrite;
      await local.runUntilIdle();

      expect(local.row('own', rightWrite.key)).toMatchObject({ count: 3 });
      expect(local.telemetry('message-failed').at(-1)).toMatchObject({ failure: { code } });
    },
  );
});

describe('a table that has other keys', () => {
  it('keeps a job waiting until it is fixed', async () => {
    let write: typeof rightWrite = wrongKey;
    const add = defineJob({
      name: 'add',
      input: z.null(),
      retry: { maxAttempts: 1 },
      uses: [own],
      run: async ({ complete }) => complete({ writes: [write] }),
    });
    await using local = await startLocal({ jobs: [add] });
    await local.tables.commit([rightWrite]);
    await local.jobs.submit(add, { key: 'a', input: null });

    await local.clock.advance(hours(2));
    write = rightWrite;
    await local.runUntilIdle();

    expect(local.events(add)).toMatchObject([{ type: 'add.succeeded' }]);
    expect(local.row('own', rightWrite.key)).toMatchObject({ count: 2 });
    expect(local.telemetry('job-crashed')).toEqual([]);
    expect(local.telemetry('attempt-failed').at(-1)).toMatchObject({
      failure: { code: 'key-mismatched' },
    });
  });
});
