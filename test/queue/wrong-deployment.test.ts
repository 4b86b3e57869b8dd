import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { type Backend, defineJob, done, fifoHandler, hours, type Write } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';

const rightWrite: Write = {
  kind: 'update',
  table: 'own',
  key: { pk: 'sum', sk: 'row' },
  when: [],
  add: { count: 1 },
};

describe.each<[string, Write]>([
  ['table-unknown', { ...rightWrite, table: 'none' }],
  ['key-mismatched', { ...rightWrite, key: { pk: 'sum' } }],
])('a deployment that causes %s', (code, wrongWrite) => {
  it.each(['writes', 'reads'])(
    'holds the messages of a handler that %s until it is fixed',
    async (access) => {
      let write = wrongWrite;
      const createHandler = (backend: Backend) =>
        fifoHandler(
          {
            parse: String,
            retry: { maxAttempts: 1 },
            async handle() {
              if (access === 'reads') await backend.store.read(write.table, write.key);
              return done({ writes: [write] });
            },
          },
          backend,
        );
      await using local = await startLocal({
        handlers: { 'sums.fifo': createHandler },
        tables: ['own'],
      });
      await local.backend.store.commit([rightWrite]);
      for (const body of [1, 2]) await local.queue('sums.fifo').send(body, { group: 'A' });

      await local.clock.advance(hours(2));
      write = rightWrite;
      await local.runUntilIdle();

      expect(local.row('own', rightWrite.key)).toMatchObject({ count: 3 });
      expect(local.telemetry('message-failed').at(-1)).toMatchObject({ failure: { code } });
    },
  );

  it('holds a job until it is fixed', async () => {
    let write = wrongWrite;
    const add = defineJob({
      name: 'add',
      input: z.null(),
      retry: { maxAttempts: 1 },
      run: async ({ complete }) => complete({ writes: [write] }),
    });
    await using local = await startLocal({ jobs: [add], tables: ['own'] });
    await local.backend.store.commit([rightWrite]);
    await local.jobs.submit(add, { key: 'a', input: null });

    await local.clock.advance(hours(2));
    write = rightWrite;
    await local.runUntilIdle();

    expect(local.events(add)).toMatchObject([{ type: 'add.succeeded' }]);
    expect(local.row('own', rightWrite.key)).toMatchObject({ count: 2 });
    expect(local.telemetry('job-taken-over')).toEqual([]);
    expect(local.telemetry('attempt-failed').at(-1)).toMatchObject({ failure: { code } });
  });
});
