import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  type Failure,
  hours,
  permanent,
  type StepContext,
  seconds,
  unavailable,
} from '../../../lib/index.ts';
import { createTestBackend } from '../../support/backend.ts';
import { own } from '../../support/tables.ts';
import { advanceClock } from '../helpers.ts';
import { type Code, submitSteps } from './helpers.ts';

const limits = { retry: { maxAttempts: 2 } };
const text = { contentType: 'text/plain' };
const hang = () => new Promise<void>(() => {});
const hangUntilSignal = ({ signal }: StepContext) =>
  new Promise<void>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

/** Delivers the job once an hour until it has ended. */
async function runToEnd({ deliver, backend, row }: Awaited<ReturnType<typeof submitSteps>>) {
  for (let attempts = 1; attempts < 200; attempts++) {
    const view = await deliver();
    if (row().reason !== 'retry') return view;
    advanceClock(backend, hours(1));
  }
  throw new Error('the job did not end');
}

describe.each<[string, (step: StepContext) => Promise<void>, number, string]>([
  ['hangs', hang, 2, 'timed-out'],
  ['hangs until the signal', hangUntilSignal, 2, 'timed-out'],
  ['stays unavailable', () => Promise.reject(unavailable('down', 'it is down')), 26, 'down'],
])('a step that %s', (_, run, tries, code) => {
  it('reaches the catch of the job once its attempts are used up', async () => {
    const [ship, refund] = [vi.fn(run), vi.fn(() => {})];
    const purchase: Code = (job) =>
      job.step('ship', ship).catch(async (failure: Failure) => {
        await job.step('refund', refund);
        return failure.code;
      });

    expect(await runToEnd(await submitSteps(purchase, limits))).toMatchObject({ output: code });
    expect(ship).toHaveBeenCalledTimes(tries);
    expect(refund).toHaveBeenCalledOnce();
  });

  it('fails a job without a catch, and runs again after a retry', async () => {
    const ship = vi.fn(run);
    const steps = await submitSteps((job) => job.step('ship', ship), limits);
    expect(await runToEnd(steps)).toMatchObject({ status: 'failed', failure: { code } });

    ship.mockResolvedValue();
    await steps.jobs.retry(steps.job, 'a');

    expect(await steps.deliver()).toMatchObject({ status: 'succeeded' });
  });
});

describe('a job that runs out of time', () => {
  it.each([
    ['keeps its attempt if S3 was slow during its replay', 2, 0],
    ['uses an attempt if its replay was only long', 0.5, 1],
  ])('%s', async (_, loadSeconds, failures) => {
    const { backend, deliver, row } = await submitSteps(async (job) => {
      for (let n = 0; n < 20; n++) await job.step(`page-${n}`, () => 'x'.repeat(5_000));
      await job.step('ship', hangUntilSignal);
    }, limits);
    await deliver();
    const open = backend.bucket.open.bind(backend.bucket);
    vi.spyOn(backend.bucket, 'open').mockImplementation(async function* (key) {
      await backend.clock.sleep(seconds(loadSeconds));
      yield* open(key);
    });

    await deliver();

    expect(row()).toMatchObject({ failures, failure: { code: 'timed-out' } });
  });

  it('gets an error for each parallel step that hangs, and the values of the others', async () => {
    const code: Code = async (job) => {
      const steps = [hang, () => {}, hangUntilSignal].map((run, n) => job.step(`s${n}`, run));
      return (await Promise.allSettled(steps)).map(({ status }) => status);
    };

    expect(await runToEnd(await submitSteps(code, limits))).toMatchObject({
      output: ['rejected', 'fulfilled', 'rejected'],
    });
  });

  it('fails if the step that cleans up hangs too', async () => {
    const refund = vi.fn(hang);
    const code: Code = (job) => job.step('ship', hang).catch(() => job.step('refund', refund));

    expect(await runToEnd(await submitSteps(code, limits))).toMatchObject({
      failure: { code: 'timed-out' },
    });
    expect(refund).toHaveBeenCalledTimes(3);
  });

  it('gets no further attempt if it hangs outside its steps', async () => {
    const code: Code = (job) => job.step('charge', () => 1).then(hang);

    expect(await runToEnd(await submitSteps(code, limits))).toMatchObject({
      generation: 3,
      failure: { code: 'timed-out' },
    });
  });
});

describe('jobs.readStep', () => {
  it('shows what a failed job has saved, with the keys of its steps', async () => {
    const keys: string[] = [];
    const large = 'x'.repeat(5_000);
    const decline = ({ idempotencyKey }: StepContext) => {
      keys.push(idempotencyKey);
      throw permanent('declined', 'no money');
    };
    const { deliver, jobs, job } = await submitSteps(async (attempt) => {
      await attempt.step('large', () => large);
      await attempt.step('caught', decline).catch(() => attempt.step('last', decline));
    });
    await deliver();

    const names = ['large', 'caught', 'last'];
    expect(await Promise.all(names.map((name) => jobs.readStep(job, 'a', name)))).toMatchObject([
      { kind: 'saved', value: large },
      { kind: 'failed', failure: { code: 'declined' }, idempotencyKey: keys[0] },
      { kind: 'unsaved', idempotencyKey: keys[1] },
    ]);
    expect(await jobs.readStep(job, 'other', 'large')).toEqual({ kind: 'missing' });
  });

  it('has only the small values of a cancelled job', async () => {
    const { deliver, jobs, job } = await submitSteps(async (attempt) => {
      await attempt.step('large', () => 'x'.repeat(5_000));
      await attempt.step('small', () => 1);
      await attempt.sleep('pause', hours(1));
    });
    await deliver();

    await jobs.cancel(job, 'a');

    expect(await jobs.readStep(job, 'a', 'small')).toMatchObject({ value: 1 });
    expect(await jobs.readStep(job, 'a', 'large')).toEqual({ kind: 'missing' });
  });
});

describe('a promise that the job drops', () => {
  const calls: [string, Code][] = [
    ['progress', (job) => job.progress(1)],
    ['write', (job) => job.writeFile('file', 'text', text)],
    ['write with a wrong name', (job) => job.writeFile('', 'text', text)],
    ['commit', (job) => job.commit('b', [])],
    ['step', (job) => job.step('b', () => 1)],
    ['sleep', (job) => job.sleep('b', hours(1))],
    ['waitFor', (job) => job.waitFor('vote', { timeout: hours(1) })],
    ['waitFor without settings', (job) => job.waitFor('vote', null as never)],
  ];

  function watchRejections() {
    const onRejection = vi.fn();
    process.on('unhandledRejection', onRejection);
    onTestFinished(() => void process.off('unhandledRejection', onRejection));
    return () => new Promise((resolve) => setImmediate(() => resolve(onRejection.mock.calls)));
  }

  it.each(calls)('does not reject in a step after a forced cancel: %s', async (_, call) => {
    const listRejections = watchRejections();
    const backend = createTestBackend();
    const code: Code = (job) =>
      job.step('a', async () => {
        await steps.jobs.cancel(steps.job, 'a', { force: true });
        await backend.clock.sleep(seconds(31));
        void call(job);
      });
    const steps = await submitSteps(code, {}, backend);

    expect(await steps.deliver()).toMatchObject({ status: 'cancelled' });
    expect(await listRejections()).toEqual([]);
  });

  it.each(calls)('does not reject after the attempt: %s', async (_, call) => {
    const listRejections = watchRejections();
    const code = vi.fn<Code>(async () => {});
    await (await submitSteps(code)).deliver();

    for (const [job] of code.mock.calls) void call(job);

    expect(await listRejections()).toEqual([]);
  });

  it('of job.writeFile ends before the job does', async () => {
    const backend = createTestBackend();
    const uploaded = vi.fn();
    async function* readSlowly() {
      await backend.clock.sleep(seconds(5));
      yield 'text';
      uploaded(backend.job('steps', 'a')['status']);
    }
    const code: Code = async (job) => void job.writeFile('file', readSlowly(), text);

    expect(await (await submitSteps(code, {}, backend)).deliver()).toMatchObject({
      status: 'succeeded',
    });
    expect(uploaded).toHaveBeenCalledWith('running');
  });

  it.each<[string, Code]>([
    ['job.writeFile', async (job) => void job.writeFile('', 'text', text)],
    ['job.writeFile in a step', (job) => job.step('a', () => void job.writeFile('', 'text', text))],
    ['job.commit', async (job) => void job.commit('b', [{ delete: own, key: {} as never }])],
  ])('fails the job with the error of %s', async (_, code) => {
    expect(await (await submitSteps(code)).deliver()).toMatchObject({
      failure: { code: expect.stringMatching(/(name|key)-invalid/) },
    });
  });

  it('is not one whose error the job has caught', async () => {
    const code: Code = (job) => job.writeFile('', 'text', text).catch(() => 'caught');

    expect(await (await submitSteps(code)).deliver()).toMatchObject({ output: 'caught' });
  });
});
