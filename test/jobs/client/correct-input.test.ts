import { Readable } from 'node:stream';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, permanent } from '../../../lib/index.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { startLocal } from '../../../lib/local/index.ts';

const mail = defineJob({
  name: 'mail',
  input: v.object({ user: v.string(), address: v.pipe(v.string(), v.nonEmpty()) }),
  group: ({ user }) => user,
  run: async ({ input: { address } }) =>
    address.includes('@') ? address : Promise.reject(permanent('bad-address', 'it has no @')),
});

const large = 'x'.repeat(20_000);
const withAddress = (address: string) => ({ input: { user: 'ada', address } });

async function startWithFailedJob(address = 'wrong') {
  const local = await startLocal({ jobs: [mail] });
  await local.jobs.submit(mail, { key: 'a', ...withAddress(address) });
  await local.runUntilIdle();
  return local;
}

describe('a retry with a corrected input', () => {
  it.each([
    ['a small input with a small one', 'wrong', 'a@b'],
    ['a small input with a large one', 'wrong', `a@${large}`],
    ['a large input with a small one', large, 'a@b'],
    ['a large input with a large one', large, `a@${large}`],
  ])('replaces %s', async (_, before, after) => {
    await using local = await startWithFailedJob(before);

    expect(await local.jobs.retry(mail, 'a', withAddress(after))).toMatchObject({
      ended: false,
    });
    await local.runUntilIdle();

    expect(await local.jobs.get(mail, 'a')).toMatchObject({ status: 'succeeded', output: after });
  });

  it.each([
    ['small', ''],
    ['large', large],
  ])(
    'lets the caller submit the original or the corrected %s input, but no third',
    async (_, rest) => {
      await using local = await startWithFailedJob(`wrong${rest}`);
      await local.jobs.retry(mail, 'a', withAddress(`still wrong${rest}`));
      await local.runUntilIdle();
      await local.jobs.retry(mail, 'a', withAddress(`a@b${rest}`));

      const results = await Promise.allSettled(
        ['wrong', 'a@b', 'a@c'].map((address) =>
          local.jobs.submit(mail, { key: 'a', ...withAddress(address + rest) }),
        ),
      );

      expect(results).toMatchObject([
        { value: { created: false } },
        { value: { created: false } },
        { reason: { code: 'job-key-conflict' } },
      ]);
    },
  );

  it('confirms only one of two corrections in the same millisecond', async () => {
    await using local = await startWithFailedJob();

    const results = await Promise.allSettled(
      ['a@b', 'a@c'].map((address) => local.jobs.retry(mail, 'a', withAddress(address))),
    );

    expect(results).toMatchObject([
      { value: { ended: false } },
      { reason: { code: 'job-unfinished' } },
    ]);
  });

  it('is erased together with the original input, and brings no data back afterwards', async () => {
    await using local = await startWithFailedJob(large);
    await local.jobs.retry(mail, 'a', withAddress(`${large}2`));
    await local.runUntilIdle();

    expect(
      await eraseJob(local.backend, createJobId('mail', 'a'), { reason: 'asked' }),
    ).toMatchObject({ objects: 2 });
    await expect(local.jobs.retry(mail, 'a', withAddress(large))).rejects.toMatchObject({
      code: 'job-ended',
    });
    expect(await Readable.from(local.backend.bucket.list('inputs/')).toArray()).toEqual([]);
  });

  it('can be repeated, but does not change the input of a job that is under way', async () => {
    await using local = await startWithFailedJob();
    await local.jobs.retry(mail, 'a', withAddress('a@b'));

    expect(await local.jobs.retry(mail, 'a', withAddress('a@b'))).toMatchObject({
      ended: false,
    });
    await expect(local.jobs.retry(mail, 'a', withAddress('a@c'))).rejects.toMatchObject({
      code: 'job-unfinished',
    });
  });

  it.each([
    ['input-invalid', { user: 'ada', address: '' }],
    ['job-key-conflict', { user: 'bob', address: 'a@b' }],
  ])('throws %s for %j, and leaves the job failed', async (code, input) => {
    await using local = await startWithFailedJob();

    await expect(local.jobs.retry(mail, 'a', { input })).rejects.toMatchObject({ code });
    expect(await local.jobs.get(mail, 'a')).toMatchObject({ status: 'failed' });
  });

  it('uploads nothing for a job that does not exist', async () => {
    await using local = await startWithFailedJob();

    await expect(local.jobs.retry(mail, 'b', withAddress(large))).rejects.toMatchObject({
      code: 'job-missing',
    });
    expect(await Readable.from(local.backend.bucket.list('inputs/')).toArray()).toEqual([]);
  });
});
