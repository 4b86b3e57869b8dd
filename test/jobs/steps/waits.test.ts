import { describe, expect, it, vi } from 'vitest';
import { createJobs, hours, permanent, seconds } from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { runRelay } from '../../support/count-job.ts';
import { testTime } from '../../support/job-rows.ts';
import { advanceClock, deliverLastJobMessage } from '../helpers.ts';
import { type Code, interceptWrite, stepsJob, submitSteps } from './helpers.ts';

const timeout = hours(1);
const awaitVote: Code = async (job) => (await job.waitFor('vote', { timeout }))?.data ?? 'timeout';

describe('a sleep', () => {
  it.each([1, 10])('of %i s keeps its worker and ends on time', async (length) => {
    const { deliver, backend } = await submitSteps((job) => job.sleep('a', seconds(length)));

    expect(await deliver()).toMatchObject({ status: 'succeeded', generation: 1 });
    expect(backend.clock.now()).toBe(testTime(seconds(length)));
  });

  it.each([seconds(11), new Date(testTime(11_000))])(
    'until %s goes on in a later attempt, with its finally',
    async (until) => {
      const cleanUp = vi.fn();
      const { deliver, wakeAfter } = await submitSteps((job) =>
        job.sleep('a', until).finally(cleanUp),
      );

      expect(await deliver()).toMatchObject({
        status: 'waiting',
        wakeAt: testTime(11_000),
        isAcknowledged: true,
      });
      expect(cleanUp).not.toHaveBeenCalled();
      await wakeAfter(seconds(11));

      expect(await deliver()).toMatchObject({ status: 'succeeded', generation: 2 });
      expect(cleanUp).toHaveBeenCalledOnce();
    },
  );

  it('that is short ends on time, even if every attempt is shorter still', async () => {
    const { deliver, backend } = await submitSteps((job) => job.sleep('a', seconds(10)), {
      timeout: seconds(6),
    });

    expect(await deliver()).toMatchObject({ status: 'waiting', reason: 'retry' });
    expect(await deliver()).toMatchObject({ status: 'succeeded' });
    expect(backend.clock.now()).toBe(testTime(seconds(10)));
  });

  it('lets parallel steps finish, and the job waits until the earliest end', async () => {
    const backend = createTestBackend();
    const code: Code = (job) =>
      Promise.all([
        job.sleep('long', hours(2)),
        awaitVote(job),
        job.step('a', () => backend.clock.sleep(seconds(5))).then(() => job.step('b', () => 1)),
      ]);
    const { deliver, row, wakeAfter } = await submitSteps(code, {}, backend);

    expect(await deliver()).toMatchObject({ wakeAt: testTime(hours(1)), waitsFor: ['vote'] });
    expect(row()).toHaveProperty('step#b');
    await wakeAfter(hours(1));
    expect(await deliver()).toMatchObject({ wakeAt: testTime(hours(2)), waitsFor: [] });
  });

  it('adds no event to the row, and consumers miss nothing', async () => {
    const { deliver, row, wakeAfter, jobs, job, backend } = await submitSteps(async (attempt) => {
      if (attempt.generation === 1) throw permanent('early', 'too early');
      for (let n = 0; n < 5; n++) await attempt.sleep(`w${n}`, hours(1));
    });
    await deliver();
    await jobs.retry(job, 'a');
    for (let n = 0; n < 5; n++) {
      await deliver();
      expect(row().events).toMatchObject([{ type: 'steps.failed' }]);
      await wakeAfter(hours(1));
    }
    await deliver();

    expect((await runRelay(backend)).map(({ sequence }) => Number(sequence))).toEqual([1, 2]);
  });
});

describe('a wait for a notification', () => {
  it('is woken only by a notification of its name', async () => {
    const { deliver, notify, jobs, job, row } = await submitSteps(awaitVote);
    await deliver();

    await jobs.notify(job, 'a', { name: 'other', id: 'o', data: 'no' });
    expect(row().status).toBe('waiting');
    await notify('yes');

    expect(row()).not.toHaveProperty('wakeAt');
    expect(await deliver()).toMatchObject({ output: 'yes' });
  });

  it('does not hand it to new code that waits for another one under the same name', async () => {
    const { deliver, notify, row } = await submitSteps(awaitVote);
    await deliver();
    await notify('yes');

    await deliver(stepsJob((job) => job.waitFor('other', { as: 'vote', timeout })));

    expect(row()).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failure: { code: 'steps-changed' },
    });
  });

  it('runs again at once if one arrives while the job begins to wait', async () => {
    const { deliver, notify, backend, row } = await submitSteps(awaitVote);
    interceptWrite(backend, 'wakeAt', (send) => notify('yes').then(send));

    expect(await deliver()).toMatchObject({ status: 'waiting', reason: 'retry' });
    expect(row()).toMatchObject({ failures: 0, wakeAt: testTime(seconds(1)) });
    expect(await deliver()).toMatchObject({ output: 'yes' });
  });

  it('acknowledges its message if the response was lost and the job is woken already', async () => {
    const { deliver, notify, backend } = await submitSteps(awaitVote);
    interceptWrite(backend, 'wakeAt', async (send) => {
      await send();
      await notify('yes');
      return { kind: 'unconfirmed' };
    });

    expect(await deliver()).toMatchObject({ status: 'queued', isAcknowledged: true });
    expect(await deliver()).toMatchObject({ output: 'yes' });
  });

  it('does not begin after a cancel request', async () => {
    const { deliver, backend, jobs, job } = await submitSteps(awaitVote);
    interceptWrite(backend, 'wakeAt', (send) => jobs.cancel(job, 'a').then(send));

    expect(await deliver()).toMatchObject({ status: 'cancelled', isAcknowledged: true });
  });
});

describe('a waiting job', () => {
  it('acknowledges a repeated job message without running', async () => {
    const { deliver } = await submitSteps(awaitVote);
    await deliver();

    expect(await deliver()).toMatchObject({
      status: 'waiting',
      generation: 1,
      isAcknowledged: true,
    });
  });

  it('is cancelled at once, and is no longer woken', async () => {
    const { deliver, jobs, job, row } = await submitSteps(awaitVote);
    await deliver();

    expect(await jobs.cancel(job, 'a')).toMatchObject({ status: 'cancelled' });
    expect(row().status).toBe('cancelled');
    expect(row()).not.toHaveProperty('wakeAt');
  });

  it('keeps the end of its wait after a retry by force', async () => {
    const { deliver, jobs, job, backend } = await submitSteps(awaitVote);
    await deliver();
    advanceClock(backend, hours(0.5));

    expect(await jobs.retry(job, 'a', { force: true })).toMatchObject({ status: 'waiting' });
    expect(await deliver()).toMatchObject({ generation: 1, wakeAt: testTime(timeout) });
  });
});

describe('startAt', () => {
  const job = stepsJob(async ({ codeVersion }) => codeVersion, { codeVersion: 2 });
  const request = (time: number) => ({ key: 'a', input: null, startAt: new Date(testTime(time)) });

  it('sends no job message until the job is woken, for example by a retry', async () => {
    const backend = createTestBackend();
    const jobs = createJobs(backend);

    expect(await jobs.submit(job, request(1_000))).toMatchObject({
      status: 'waiting',
      wakeAt: testTime(1_000),
    });
    await runRelay(backend);
    expect(backend.sent).toMatchObject([{ target: 'wake-ups' }]);

    await jobs.retry(job, 'a');
    await deliverLastJobMessage(backend, job);
    expect(await jobs.get(job, 'a')).toMatchObject({ output: 2 });
  });

  it('queues the job at once if it is in the past', async () => {
    expect(await createJobs(createTestBackend()).submit(job, request(-1))).toMatchObject({
      status: 'queued',
    });
  });

  it('is refused if it is no time', async () => {
    await expect(
      createJobs(createTestBackend()).submit(job, request(Number.NaN)),
    ).rejects.toMatchObject({
      code: 'start-at-invalid',
      message: expect.stringMatching(/valid Date, got Invalid Date/),
    });
  });
});
