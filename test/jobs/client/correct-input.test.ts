import { Readable } from 'node:stream';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { days, defineJob, permanent } from '../../../lib/index.ts';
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

describe('a corrected input for a job that has been notified', () => {
  const approval = { name: 'approval', id: '1', data: null } as const;

  /** Lets a bug fail a refund of 10, before or after the job has read its approval, and then fixes the bug. */
  async function failRefund(approvalState: 'read' | 'unread' | 'unsent') {
    let isFixed = false;
    const refund = defineJob({
      name: 'refund',
      input: v.object({ cents: v.number(), note: v.string() }),
      notifications: { approval: v.null() },
      retry: { maxAttempts: 1 },
      async run(job) {
        await job.step('ask', () => {});
        if (!isFixed && approvalState !== 'read') throw new TypeError('a bug');
        await job.waitFor('approval', { timeout: days(2) });
        if (!isFixed) throw new TypeError('a bug');
        return job.input.cents;
      },
    });
    const local = await startLocal({ jobs: [refund] });
    onTestFinished(async () => local[Symbol.asyncDispose]());
    await local.jobs.submit(refund, { key: 'a', input: { cents: 10, note: large } });
    if (approvalState !== 'unsent') await local.jobs.notify(refund, 'a', approval);
    await local.runUntilIdle();
    isFixed = true;
    return { local, refund };
  }
  const input = { cents: 100, note: large };

  it.each([
    ['read', {}],
    ['unread', {}],
    ['read', { force: true }],
    ['read', { from: 'ask' }],
  ] as const)('is refused if the notification is %s, with %j', async (state, settings) => {
    const { local, refund } = await failRefund(state);

    await expect(local.jobs.retry(refund, 'a', { ...settings, input })).rejects.toMatchObject({
      code: 'job-notified',
      message: expect.stringMatching(
        /\("approval"\).*Replace the job.*"reuseNotifications" only if/,
      ),
    });

    expect(await local.jobs.get(refund, 'a')).toMatchObject({ status: 'failed' });
    expect(await Readable.from(local.backend.bucket.list('inputs/')).toArray()).toHaveLength(1);
  });

  it.each([
    ['is accepted with reuseNotifications', { input, reuseNotifications: true }, 100],
    ['needs no option if the input is the same', { input: { note: large, cents: 10 } }, 10],
    ['leaves plain retries possible', {}, 10],
  ])('%s', async (_, settings, output) => {
    const { local, refund } = await failRefund('read');

    await local.jobs.retry(refund, 'a', settings);
    await local.runUntilIdle();

    expect(await local.jobs.get(refund, 'a')).toMatchObject({ status: 'succeeded', output });
  });

  it.each([{}, { from: 'ask' }])(
    'is refused if the notification arrives just before the write, with %j',
    async (settings) => {
      const { local, refund } = await failRefund('unsent');
      const { store } = local.backend;
      const commit = store.commit.bind(store);
      vi.spyOn(store, 'commit').mockImplementationOnce(async (...args) => {
        await local.jobs.notify(refund, 'a', approval);
        return commit(...args);
      });

      const retrying = local.jobs.retry(refund, 'a', {
        ...settings,
        input: { cents: 100, note: '' },
      });

      await expect(retrying).rejects.toMatchObject({ code: 'job-notified' });
      expect(await local.jobs.readInput(refund, 'a')).toMatchObject({ cents: 10 });
    },
  );
});
