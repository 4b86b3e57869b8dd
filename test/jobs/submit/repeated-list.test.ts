import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { createJobs, defineJob, type Job } from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';

const mail = { name: 'mail', input: z.number(), async run() {} } as const;
const requests = Array.from({ length: 100 }, (_, n) => ({ key: `m${n}`, input: n }));

describe.each<[string, Job<'mail', number>]>([
  ['a limit', defineJob({ ...mail, limit: { concurrency: 5 } })],
  ['a group', defineJob({ ...mail, group: () => 'ada' })],
])('a list of jobs with %s', (_, job) => {
  function createCountingClient() {
    const backend = createTestBackend();
    const commit = vi.spyOn(backend.store, 'commit');
    const read = vi.spyOn(backend.store, 'read');
    return async (list: typeof requests) => {
      for (const spy of [commit, read]) spy.mockClear();
      const { created } = await createJobs(backend).submitMany(job, list);
      return { created, commits: commit.mock.calls.length, reads: read.mock.calls.length };
    };
  }

  it('needs no read if it is new, and at most twice the commits if it is repeated', async () => {
    const submit = createCountingClient();

    const [first, second] = [await submit(requests), await submit(requests)];

    expect(first).toMatchObject({ created: 100, reads: 0 });
    expect(second.created).toBe(0);
    expect(second.commits).toBeLessThanOrEqual(2 * first.commits);
  });

  it('creates the jobs that an earlier call has left out', async () => {
    const submit = createCountingClient();
    await submit(requests.filter(({ input }) => input % 3 === 0));

    expect(await submit(requests)).toMatchObject({ created: 66 });
    expect(await submit(requests)).toMatchObject({ created: 0 });
  });

  it('refuses another input for any of its keys', async () => {
    const submit = createCountingClient();
    await submit(requests);

    await expect(submit(requests.with(7, { key: 'm7', input: -1 }))).rejects.toMatchObject({
      code: 'job-key-conflict',
    });
  });
});
