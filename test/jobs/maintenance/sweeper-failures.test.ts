import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, defineJob, hours, seconds } from '../../../lib/index.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { createContext, createTestBackend, type TestBackend } from '../../support/backend.ts';
import { runRelay } from '../../support/count-job.ts';
import { advanceClock, deliverLastJobMessage, listKeys } from '../helpers.ts';

const video = defineJob({
  name: 'video',
  input: v.number(),
  async run(job) {
    for (let i = 0; i < job.input; i++)
      await job.writeFile(`draft-${i}`, 'x', { contentType: 'text/plain' });
  },
});

/** Runs the jobs `v0`, `v1` and so on, which leave this many orphans each, and waits until they are due. */
async function leaveOrphans(...counts: readonly number[]): Promise<TestBackend> {
  const backend = createTestBackend();
  for (const [i, input] of counts.entries()) {
    await createJobs(backend).submit(video, { key: `v${i}`, input });
    await deliverLastJobMessage(backend, video);
  }
  await runRelay(backend);
  advanceClock(backend, hours(1));
  backend.telemetry.length = 0;
  return backend;
}

const sweep = (backend: TestBackend) => sweepHandler(backend)({}, createContext(backend));

function deny(): never {
  throw new Error('access denied');
}

describe('the sweeper', () => {
  it.each<[string, number, (backend: TestBackend) => unknown]>([
    [
      'listing its objects',
      3,
      ({ bucket }) => vi.spyOn(bucket, 'list').mockImplementationOnce(deny),
    ],
    [
      'deleting its object',
      3,
      ({ bucket }) => vi.spyOn(bucket, 'delete').mockImplementationOnce(deny),
    ],
    ['reading its row', 3, ({ store }) => vi.spyOn(store, 'read').mockImplementationOnce(deny)],
    ['writing its row', 4, ({ store }) => vi.spyOn(store, 'commit').mockImplementationOnce(deny)],
  ])('reports a job and sweeps the others if %s fails', async (_, deleted, injectFault) => {
    const backend = await leaveOrphans(1, 1, 1, 1);
    injectFault(backend);

    expect(await sweep(backend)).toMatchObject({ deleted, failed: 1 });
    expect(backend.telemetry).toMatchObject([
      {
        kind: 'cleanup-failed',
        job: expect.stringMatching(/^video-/),
        failure: { message: expect.stringContaining('access denied') },
      },
      { kind: 'leftover-files-deleted', count: deleted },
      { kind: 'cleanup-ran' },
    ]);
    expect(await sweep(backend)).toMatchObject({ deleted: 4 - deleted, failed: 0 });
  });

  it.each([{ status: 'done' }, { generation: 'one' }, { id: null }, { result: 'draft-0' }])(
    'reports a job whose row has %j, and deletes none of its objects',
    async (set) => {
      const backend = await leaveOrphans(1, 1, 1);
      const id = createJobId('video', 'v1');
      await backend.store.commit([
        { table: 'jobs', key: jobRowKey(id), when: [], kind: 'update', set },
      ]);

      const report = await sweep(backend);

      expect(await listKeys(backend.bucket)).toEqual([expect.stringContaining(id)]);
      expect(report).toMatchObject({ deleted: 2, failed: 1 });
      expect(backend.telemetry[0]).toMatchObject({ kind: 'row-malformed', key: `job#${id}` });
    },
  );

  it('spreads a job with very many orphans over several runs, so that the others get their turn', async () => {
    const backend = await leaveOrphans(1_200, 1, 1);

    expect(await sweep(backend)).toMatchObject({ deleted: 1_002 });
    expect(await sweep(backend)).toMatchObject({ deleted: 200 });
    expect(backend.job('video', 'v0')).toMatchObject({ sweptAt: backend.clock.now() });
  });

  it('stops within a job before its deadline, and continues in its next run', async () => {
    const backend = await leaveOrphans(10);
    const remove = backend.bucket.delete.bind(backend.bucket);
    backend.bucket.delete = async (...args) => {
      await remove(...args);
      advanceClock(backend, seconds(8));
    };

    expect(await sweep(backend)).toEqual({ found: 7, deleted: 7, left: 0, failed: 0, expired: 0 });
    expect(await sweep(backend)).toEqual({ found: 3, deleted: 3, left: 0, failed: 0, expired: 0 });
  });
});
