import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, type Job, minutes } from '../../../lib/index.ts';
import type { Usable } from '../../../lib/jobs/tables/uses.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';
import type { CountRun } from '../../support/count-job.ts';

const request = (key: string) => ({ key, input: { n: 1 } });
const defineAlbumJob = (run: CountRun<Usable>) =>
  defineJob({
    name: 'count',
    input: v.object({ n: v.number() }),
    group: () => 'album',
    uses: [] as Usable[],
    run,
  });

describe('a job that needs another job of its own group', () => {
  it('blocks that job while it polls for it', async () => {
    const job: Job = defineAlbumJob(async ({ key, retryLater }) => {
      if (key === 'part') return undefined;
      await local.jobs.submit(job, request('part'));
      return retryLater({ after: minutes(1) });
    });
    await using local: LocalEnvironment = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, request('whole'));
    await local.clock.advance(minutes(30));

    expect(await local.jobs.get(job, 'part')).toMatchObject({
      status: 'waiting',
      reason: 'group',
      generation: 0,
    });
  });

  it('can continue in a job that the other one starts', async () => {
    const keys = ['whole', 'part', 'rest'];
    const job: Job = defineAlbumJob(async (attempt) => {
      const next = keys[keys.indexOf(attempt.key) + 1];
      return attempt.complete({ writes: next ? [{ submit: job, ...request(next) }] : [] });
    });
    await using local = await startLocal({ jobs: [job] });

    await local.jobs.submit(job, request('whole'));
    await local.runUntilIdle();

    expect(local.events(job)).toMatchObject(
      keys.map((key) => ({ type: 'count.succeeded', job: { key } })),
    );
  });
});
