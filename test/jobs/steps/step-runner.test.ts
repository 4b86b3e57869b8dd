import { describe, expect, it, vi } from 'vitest';
import {
  type Failure,
  hours,
  permanent,
  type StepContext,
  seconds,
  unavailable,
} from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { type Code, interceptWrite, setsField, stepsJob, submitSteps } from './helpers.ts';

const broken = () => Promise.reject(new Error('broken'));
const failOnce = (error = new Error('broken')) =>
  vi.fn(async (_: StepContext) => 'ok').mockRejectedValueOnce(error);

describe('a step', () => {
  it('returns the same value in every run, as parsed from JSON', async () => {
    const seen: unknown[] = [];
    const first = vi.fn(() => ({ total: -0, note: undefined }));
    const second = failOnce();
    const { deliver } = await submitSteps(async (job) => {
      seen.push([await job.step('first', first), await job.step('empty', () => {})]);
      return job.step('second', second);
    });

    await deliver();

    expect(await deliver()).toMatchObject({ status: 'succeeded', output: 'ok' });
    expect(first).toHaveBeenCalledOnce();
    expect(seen).toEqual(Array(2).fill([{ total: 0 }, undefined]));
  });

  it('shares a write with the steps that end at the same time', async () => {
    const { deliver, backend } = await submitSteps((job) =>
      Promise.all(Array.from({ length: 250 }, (_, n) => job.step(`s${n}`, () => n))),
    );
    const commit = vi.spyOn(backend.store, 'commit');

    expect(await deliver()).toMatchObject({ output: [...Array(250).keys()] });
    expect(
      commit.mock.calls
        .flatMap(([writes]) => writes)
        .filter((write) => setsField(write, 'crashes')),
    ).toHaveLength(2);
  });

  it('is finished and saved if the job returns without awaiting it', async () => {
    const backend = createTestBackend();
    const code: Code = async (job) => void job.step('slow', () => backend.clock.sleep(seconds(3)));
    const { deliver } = await submitSteps(code, {}, backend);

    await deliver();

    expect(backend.kinds().slice(-3)).toEqual(['step-saved', 'job-succeeded', 'message-done']);
  });

  it('does not begin after the abort signal, and a job can outlast any number of invocations', async () => {
    const backend = createTestBackend();
    const slow = vi.fn(() => backend.clock.sleep(seconds(55.5)));
    const code: Code = async (job) => {
      for (const name of ['a', 'b', 'c', 'd']) await job.step(name, slow);
    };
    const { deliver, row } = await submitSteps(code, {}, backend);

    for (const count of [1, 2, 3]) {
      await deliver();
      expect(slow).toHaveBeenCalledTimes(count);
      expect(row()).toMatchObject({
        status: 'waiting',
        reason: 'retry',
        failures: 0,
      });
    }
    expect(await deliver()).toMatchObject({ status: 'succeeded' });
  });

  it.each(['retry', 'cancel'] as const)('is not saved after a forced %s', async (action) => {
    const next = vi.fn(() => 2);
    const { deliver, backend, jobs, job, row } = await submitSteps(async (attempt) => {
      await attempt.step('a', () => 1);
      next();
    });
    interceptWrite(backend, 'step#a', (send) => jobs[action](job, 'a', { force: true }).then(send));

    await deliver();

    expect(row()).not.toHaveProperty('step#a');
    expect(next).not.toHaveBeenCalled();
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({ kind: 'write-refused', action: 'step' }),
    );
  });

  it('resets the count of failures even if the attempt never learns that it was saved', async () => {
    const { deliver, backend, row } = await submitSteps(async (job) => {
      if (job.generation < 3) throw new Error('not yet');
      await job.step('a', () => 1);
    });
    interceptWrite(backend, 'step#a', async (send) => {
      await send();
      throw new Error('the response is unreadable');
    });

    for (let attempt = 1; attempt <= 3; attempt++) await deliver();

    expect(row()).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failures: 1,
      'step#a': { json: '1' },
    });
  });

  it('does not return if DynamoDB is down at its save, and counts no failure', async () => {
    const next = vi.fn();
    const { deliver, backend, row } = await submitSteps((job) =>
      Promise.all(['a', 'b'].map((name) => job.step(name, () => 1).finally(next))),
    );
    interceptWrite(backend, 'step#b', () =>
      Promise.reject(Object.assign(new Error(), { name: 'ThrottlingException', $metadata: {} })),
    );

    await deliver();

    expect(next).not.toHaveBeenCalled();
    expect(row()).toMatchObject({ status: 'waiting', reason: 'retry', failures: 0 });
  });
});

describe('a step that fails', () => {
  it('ends the attempt unseen by the job, after parallel steps were saved', async () => {
    const backend = createTestBackend();
    const onError = vi.fn();
    const code: Code = (job) =>
      Promise.all([
        job.step('a', broken).catch(onError),
        job.step('b', () => backend.clock.sleep(seconds(3))),
      ]);
    const { deliver, row } = await submitSteps(code, {}, backend);

    await deliver();

    expect(onError).not.toHaveBeenCalled();
    expect(row()).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      failures: 1,
      'step#b': { generation: 1 },
    });
  });

  it('counts no failure for an outage, even in the last attempt', async () => {
    const down = failOnce(unavailable('down', 'the bank is down'));
    const { deliver, row } = await submitSteps((job) => job.step('a', down), {
      retry: { maxAttempts: 1 },
    });

    await deliver();

    expect(row()).toMatchObject({ status: 'waiting', reason: 'retry', failures: 0 });
  });

  it('has maxAttempts attempts of its own', async () => {
    const steps = [failOnce(), failOnce(), failOnce()];
    const code: Code = async (job) => {
      for (const [n, step] of steps.entries()) await job.step(`s${n}`, step);
    };
    const { deliver } = await submitSteps(code, { retry: { maxAttempts: 2 } });

    for (const _ of steps)
      expect(await deliver()).toMatchObject({ status: 'waiting', reason: 'retry' });

    expect(await deliver()).toMatchObject({ status: 'succeeded' });
  });

  it.each([
    ['permanently', permanent('declined', 'no money'), 4, 'declined'],
    ['in its last attempt', new Error('broken'), 1, 'handler-threw'],
  ])(
    '%s throws in every later run once the job has caught that',
    async (_, error, maxAttempts, data) => {
      const ship = failOnce(error);
      const code: Code = (job) =>
        job.step('ship', ship).catch(async (failure: Failure) => {
          await job.sleep('pause', hours(1));
          return failure.code;
        });
      const { deliver, wakeAfter } = await submitSteps(code, { retry: { maxAttempts } });

      await deliver();
      await wakeAfter(hours(1));

      expect(await deliver()).toMatchObject({ status: 'succeeded', output: data });
      expect(ship).toHaveBeenCalledOnce();
    },
  );

  it('fails the job although DynamoDB can’t store the numbers in its error', async () => {
    const error = permanent('odd', 'out of range', {
      facts: { a: 1e300, b: -1e-200, c: 0, d: 0.5 },
    });
    const { deliver } = await submitSteps((job) => job.step('a', failOnce(error)));

    expect(await deliver()).toMatchObject({
      failure: { facts: { a: '1e+300', b: '-1e-200', c: 0, d: 0.5 } },
    });
  });

  it('has its caught error saved before the next step begins', async () => {
    const backend = createTestBackend();
    const code: Code = (job) =>
      job
        .step('ship', broken)
        .catch(() => job.step('refund', () => 'step#ship' in backend.job('steps', 'a')));
    const { deliver } = await submitSteps(code, { retry: { maxAttempts: 1 } }, backend);

    expect(await deliver()).toMatchObject({ output: true });
  });

  it('runs again after a retry if the job did not catch the error, unlike saved steps', async () => {
    const charge = vi.fn(() => 1);
    const ship = failOnce(permanent('no-stock', 'sold out'));
    const { deliver, jobs, job } = await submitSteps((attempt) =>
      Promise.all([attempt.step('ship', ship), attempt.step('charge', charge)]),
    );

    expect(await deliver()).toMatchObject({ status: 'failed', failure: { code: 'no-stock' } });
    await jobs.retry(job, 'a');

    expect(await deliver()).toMatchObject({ output: ['ok', 1] });
    expect(charge).toHaveBeenCalledOnce();
  });
});

describe('a mistake in a call', () => {
  const one = () => 1;
  it.each<[string, RegExp, Code]>([
    ['step-name-invalid', /got an empty one/, (job) => job.step('', one)],
    [
      'duplicate-step',
      // A retry loop that numbers its steps would charge once for each name.
      /step "a" .* add something.* To retry a step, throw an error inside it/,
      (job) => job.step('a', one).then(() => job.step('a', one)),
    ],
    [
      'nested-step',
      /step "b" .* inside step "a"/,
      (job) => job.step('a', () => job.progress(1).then(() => job.step('b', one))),
    ],
    [
      'nested-step',
      /wait "b" .* inside step "a"/,
      (job) => job.step('a', () => job.sleep('b', hours(1))),
    ],
    [
      'step-not-json',
      /step "a" .* value is a bigint. Convert/,
      (job) => job.step('a', () => 1n as unknown),
    ],
    [
      'step-too-large',
      /"a" .* got 6291457: write a file/,
      (job) => job.step('a', () => 'x'.repeat(6 * 1024 * 1024 - 1)),
    ],
    ['wait-invalid', /"a" .* got Invalid Date/, (job) => job.sleep('a', new Date('soon'))],
    ['wait-invalid', /"vote" .* got undefined/, (job) => job.waitFor('vote', {} as never)],
    [
      'notification-unknown',
      /"veto": add its schema/,
      (job) => job.waitFor('veto' as never, { timeout: hours(1) }),
    ],
    [
      'too-many-steps',
      /can't wait for "w150".*the limit.*job\.all/,
      (job) => Promise.all(Array.from({ length: 151 }, (_, n) => job.sleep(`w${n}`, hours(1)))),
    ],
  ])('fails the job with %s, even if it is caught: %s', async (code, message, run) => {
    const refund = vi.fn(one);
    const { deliver } = await submitSteps((job) =>
      run(job).catch(() => job.step('refund', refund)),
    );

    expect(await deliver()).toMatchObject({
      status: 'failed',
      failure: { code, message: expect.stringMatching(message) },
    });
    expect(refund).not.toHaveBeenCalled();
  });
});

describe('new code for a job that is under way', () => {
  it('does not run a renamed step, and loses nothing', async () => {
    const charge = vi.fn(() => 1);
    const createCode =
      (name: string): Code =>
      (job) =>
        job.step(name, charge).then(() => job.sleep('pause', hours(1)));
    const { deliver, wakeAfter, jobs, job } = await submitSteps(createCode('charge'));
    await deliver();
    await wakeAfter(hours(1));

    expect(await deliver(stepsJob(createCode('pay'), { retry: { maxAttempts: 1 } }))).toMatchObject(
      {
        failure: {
          code: 'steps-changed',
          message: expect.stringMatching(
            /step "charge".* starts other work first.* then retry the job/,
          ),
        },
      },
    );
    await jobs.retry(job, 'a');

    expect(await deliver()).toMatchObject({ status: 'succeeded' });
    expect(charge).toHaveBeenCalledOnce();
  });

  it('is not suspected while a parallel branch still reads a value from S3', async () => {
    const backend = createTestBackend();
    const last = failOnce();
    const code: Code = (job) =>
      Promise.all([
        job.step('last', (step) => backend.clock.sleep(seconds(1)).then(() => last(step))),
        job
          .step('large', () => 'x'.repeat(5_000))
          .then((text) => job.step('count', () => text.length)),
      ]);
    const { deliver } = await submitSteps(code, {}, backend);
    const open = backend.bucket.open.bind(backend.bucket);
    backend.bucket.open = async function* (key) {
      await backend.clock.sleep(seconds(2));
      yield* open(key);
    };
    await deliver();

    expect(await deliver()).toMatchObject({ output: ['ok', 5_000] });
  });

  const reportVersion: Code = (job) => job.sleep('pause', hours(1)).then(() => job.codeVersion);

  it.each([1, 2])('sees the codeVersion %i with which the job began', async (codeVersion) => {
    const { deliver, wakeAfter } = await submitSteps(reportVersion, { codeVersion });
    await deliver();
    await wakeAfter(hours(1));

    expect(await deliver(stepsJob(reportVersion, { codeVersion: 3 }))).toMatchObject({
      output: codeVersion,
    });
  });

  it('defers the job by 60 seconds after a rollback', async () => {
    const { deliver, wakeAfter, backend } = await submitSteps(reportVersion, { codeVersion: 2 });
    await deliver();
    await wakeAfter(hours(1));

    expect(await deliver(stepsJob(reportVersion))).toMatchObject({
      status: 'waiting',
      reason: 'retry',
      generation: 1,
      wakeAt: backend.clock.now() + seconds(60),
    });
    expect(backend.telemetry).toContainEqual(
      expect.objectContaining({ kind: 'job-message-deferred', reason: 'newer-code' }),
    );
  });

  it.each([
    [{ codeVersion: 0 }, /codeVersion of job "steps" .* got 0/],
    [
      { notifications: { vote: 1 } },
      /"vote" in the setting "notifications" of job "steps" must be a Standard Schema/,
    ],
  ])('is refused with %j', (settings, message) => {
    expect(() => stepsJob(reportVersion, settings as never)).toThrow(message);
  });
});
