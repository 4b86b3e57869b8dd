import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, seconds } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createContext, createSqsEvent, createTestBackend } from '../../support/backend.ts';
import {
  advanceUntilSettled,
  completeWithInput,
  countJob,
  submitJobMessages,
} from '../../support/count-job.ts';
import { deliverLastJobMessage, endWait, getFailedIds } from '../helpers.ts';

const uncounted = { status: 'waiting', reason: 'retry', failures: 0, crashes: 0 };

describe.each([
  ['ignores the signal', false],
  ['stops at the signal', true],
])('a job that runs out of time and %s', (_, obeysSignal) => {
  const counted = { status: 'failed', failure: { code: 'timed-out' } };

  /** Runs one batch in an invocation of 60 s. The job `A40` needs 40 s. */
  async function runBatch(names: readonly string[], timeout = seconds(60)) {
    const backend = createTestBackend();
    const job = countJob(
      async ({ input, signal }) => {
        await backend.clock.sleep(seconds(input.n), obeysSignal ? signal : undefined);
        signal.throwIfAborted();
      },
      { retry: { maxAttempts: 1 }, timeout },
    );
    const event = createSqsEvent(...(await submitJobMessages(backend, job, ...names)));
    await advanceUntilSettled(
      backend,
      createHandlerOn(job, backend)(event, createContext(backend)),
    );
    return names.map((name) => backend.job('count', name));
  }

  it('counts nothing if another job had used up the invocation', async () => {
    expect(await runBatch(['A10', 'A55'])).toMatchObject([{ status: 'succeeded' }, uncounted]);
  });

  it('is counted if it had the whole invocation', async () => {
    expect(await runBatch(['A70'])).toMatchObject([counted]);
  });

  it('is counted if it started late but had its whole timeout', async () => {
    const [, second] = await runBatch(['A20', 'A40'], seconds(25));

    expect(second).toMatchObject(counted);
  });
});

describe('a worker of an older deployment', () => {
  it.each<[string, v.GenericSchema]>([
    ['refuses', v.string()],
    [
      'throws at',
      v.pipe(
        v.any(),
        v.transform((input) => input.name.trim()),
      ),
    ],
  ])('leaves a job to a newer one if its schema %s the input', async (_, input) => {
    const backend = createTestBackend();
    const newJob = countJob(completeWithInput);
    const oldJob = defineJob({ name: 'count', input, run: async () => {} });
    await submitJobMessages(backend, newJob, 'A1');

    await deliverLastJobMessage(backend, oldJob);
    expect(backend.job('count', 'A1')).toMatchObject({
      ...uncounted,
      failure: { code: 'input-invalid' },
    });
    await endWait(backend, 'count', 'A1');
    await deliverLastJobMessage(backend, newJob);

    expect(backend.job('count', 'A1')).toMatchObject({ status: 'succeeded' });
    expect(backend.telemetry.filter(({ kind }) => kind === 'job-message-deferred')).toMatchObject([
      { reason: 'input-invalid' },
    ]);
  });
});

describe('the message of a job', () => {
  it('returns after a second if retryLater asks for no delay', async () => {
    const backend = createTestBackend();
    const job = countJob(async ({ retryLater }) => retryLater({ after: seconds(0) }));
    await submitJobMessages(backend, job, 'A1');

    await deliverLastJobMessage(backend, job);

    expect(backend.job('count', 'A1')).toMatchObject({
      ...uncounted,
      wakeAt: backend.clock.now() + seconds(1),
    });
  });

  it.each([{ status: 'paused' }, { events: 'none' }])(
    'is dead-lettered if its row has %j, and its group goes on',
    async (set) => {
      const backend = createTestBackend();
      const job = countJob(completeWithInput);
      const event = createSqsEvent(...(await submitJobMessages(backend, job, 'A1', 'A2')));
      const key = jobRowKey(createJobId('count', 'A1'));
      await backend.store.commit([{ kind: 'update', table: 'jobs', key, when: [], set }]);

      const response = await createHandlerOn(job, backend)(event, createContext(backend));

      expect(getFailedIds(response)).toEqual([]);
      expect(backend.sent.at(-1)).toMatchObject({
        target: 'dead-letters',
        entry: { id: 'dead:A1' },
      });
      expect(backend.telemetry.filter(({ kind }) => kind === 'row-malformed')).toMatchObject([
        { key: key.pk },
      ]);
      expect(backend.job('count', 'A2')).toMatchObject({ status: 'succeeded' });
    },
  );
});
