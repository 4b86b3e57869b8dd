import { describe, expect, it } from 'vitest';
import { hours } from '../../../lib/index.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { eraseJob } from '../../../lib/jobs/maintenance/erase.ts';
import { notifyJob } from '../../../lib/jobs/steps/waits/notifications.ts';
import { advanceUntilSettled, runRelay } from '../../support/count-job.ts';
import { interceptWrite, submitSteps } from './helpers.ts';

const submit = () => submitSteps((job) => job.waitFor('vote', { timeout: hours(1) }));

describe('a notification', () => {
  it('is reported as a duplicate if its id was accepted at the same time', async () => {
    const { notify } = await submit();

    const results = await Promise.all([notify('n', 'yes'), notify('n', 'yes'), notify('n', 'no')]);

    expect(results.map(({ kind }) => kind)).toEqual(['accepted', 'duplicate', 'duplicate']);
  });

  it('is accepted from 50 senders at once, with one wake-up', async () => {
    const { notify, deliver, row } = await submit();
    await deliver();

    const results = await Promise.all(Array.from({ length: 50 }, (_, n) => notify(`n${n}`)));

    expect(results).toEqual(Array(50).fill({ kind: 'accepted' }));
    expect(row()).toMatchObject({ status: 'queued', version: 4 });
  });

  it('is accepted, and no duplicate, if its response is lost', async () => {
    const { notify, backend } = await submit();
    interceptWrite(backend, 'notification#n', (send) =>
      send().then(() => ({ kind: 'unconfirmed' })),
    );

    expect(await advanceUntilSettled(backend, notify('n'))).toEqual({ kind: 'accepted' });
  });

  it('is unconfirmed if DynamoDB never responds', async () => {
    const { notify, backend } = await submit();
    backend.store.commit = async () => ({ kind: 'unconfirmed' });

    expect(
      await advanceUntilSettled(
        backend,
        notify('n').catch(({ code }) => code),
      ),
    ).toBe('change-unconfirmed');
  });

  it('is ignored if it is repeated after the job has ended', async () => {
    const { jobs, job, deliver } = await submit();
    const vote = { name: 'vote', id: 'n', data: 'yes' } as const;
    await jobs.notify(job, 'a', vote);
    expect(await deliver()).toMatchObject({ status: 'succeeded' });

    await expect(jobs.notify(job, 'a', vote)).resolves.toBeUndefined();
  });

  it('is not saved for an unknown, ended or erased job', async () => {
    const { jobs, job, row, backend } = await submit();
    const notify = (key: string) => jobs.notify(job, key, { name: 'vote', id: 'n', data: '' });

    await expect(notify('b')).rejects.toMatchObject({ code: 'job-missing' });
    await jobs.cancel(job, 'a');
    await expect(notify('a')).rejects.toMatchObject({ code: 'job-ended' });
    await runRelay(backend);
    await eraseJob(backend, row().id, { reason: 'requested' });
    await expect(notify('a')).rejects.toMatchObject({ code: 'job-ended' });
    expect(row()).not.toHaveProperty('notification#n');
  });

  it.each([
    ['notification-unknown', /no notification "constructor"/, { name: 'constructor' }],
    ['notification-id-invalid', /1 to 1024 bytes, got 1026 bytes/, { id: 'ä'.repeat(513) }],
    ['notification-invalid', /"vote" is invalid: .*Expected string/, { data: 1 }],
    ['notification-invalid', /data is undefined. Use null/, { data: undefined }],
    ['notification-too-large', /got 4097: store the data elsewhere/, { data: 'x'.repeat(4_095) }],
  ])('is refused with %s: %s', async (code, message, mistake) => {
    const { jobs, job } = await submit();

    await expect(
      jobs.notify(job, 'a', { name: 'vote', id: 'n', data: '', ...mistake } as never),
    ).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  });

  it('is refused beyond 32 KB in all, also if the senders race', async () => {
    const { notify } = await submit();
    const send = (id: string) =>
      notify(id, 'x'.repeat(4_000)).then(
        ({ kind }) => kind,
        ({ code }) => code,
      );

    expect(await Promise.all([...'123456789'].map(send))).toEqual([
      ...Array(8).fill('accepted'),
      'notifications-full',
    ]);
  });

  it('delays its job without a failure if only the sender’s schema accepts it', async () => {
    const { deliver, row, backend } = await submit();
    await notifyJob(createEngine(backend), row().id, { name: 'vote', id: 'n', json: '1' });

    await deliver();

    expect(row()).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failures: 0,
      failure: { code: 'notification-invalid' },
    });
  });
});
