import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { defineJob, type JobSettings, minutes, seconds } from '../../../lib/index.ts';
import { crashWorker, type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';

const input = z.string();

type Settings = Partial<Pick<JobSettings<'resize', string, string, undefined>, 'group'>>;

/** Submits a job for each image. One whose name ends in `!` kills its process. */
async function startResizing(
  runOn: 'lambda' | 'container',
  images: readonly string[],
  settings: Settings = {},
) {
  const resize = defineJob({
    name: 'resize',
    input,
    ...settings,
    async run(job) {
      if (job.input.endsWith('!')) await crashWorker();
      // A healthy job is still running when its neighbour crashes.
      local.faults.slow('complete', seconds(2));
    },
  });
  const local: LocalEnvironment = await startLocal({ jobs: [resize], runOn });
  for (const key of images) await local.jobs.submit(resize, { key, input: key });
  const listFailed = () =>
    local
      .events(resize)
      .flatMap(({ type, job }) => (type === 'resize.failed' ? [job.key] : []))
      .sort();
  return { ...local, resize, listFailed };
}

describe.each(['lambda', 'container'] as const)('a job that kills its process on %s', (runOn) => {
  const healthy = [...'abcdefghi'];

  it.each<[string, readonly string[], Settings]>([
    ['among nine healthy ones', ['x!', ...healthy], {}],
    ['together with two more of its kind', ['x!', ...healthy, 'y!', 'z!'], {}],
    [
      'in the middle of its group',
      ['a1', 'a2!', 'a3', 'b1', 'b2'],
      { group: (name) => name.charAt(0) },
    ],
  ])('fails alone %s', async (_, images, settings) => {
    await using local = await startResizing(runOn, images, settings);

    await local.runUntilIdle();

    expect(local.listFailed()).toEqual(images.filter((name) => name.endsWith('!')));
    expect(local.events(local.resize)).toHaveLength(images.length);
  });

  it('delays the others by at most three crashes', async () => {
    await using local = await startResizing(runOn, ['x!', ...healthy]);

    await local.clock.advance(minutes(20));

    expect(local.events(local.resize).map(({ type }) => type)).toEqual(
      Array(9).fill('resize.succeeded'),
    );
  });

  it('can be cancelled while it is a crash suspect', async () => {
    await using local = await startResizing(runOn, ['x!', ...healthy]);
    await local.clock.advance(minutes(20));

    await local.jobs.cancel(local.resize, 'x!');
    await local.runUntilIdle();

    expect(await local.jobs.get(local.resize, 'x!')).toMatchObject({ status: 'cancelled' });
  });
});
