import type { Context } from 'aws-lambda';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createHandler } from '../../../lib/aws/create-handler.ts';
import { type Definition, defineJob, defineQueue } from '../../../lib/index.ts';
import { createPostgres, postgresRelayHandler } from '../../../lib/postgres/index.ts';
import { startWorker } from '../../../lib/worker/index.ts';
import { createTestBackend } from '../../support/backend.ts';

const settings = { input: v.null(), async run() {} };
const pay = defineJob({ ...settings, name: 'pay' });
const bill = defineJob({ ...settings, name: 'bill' });
const refund = defineJob({ ...settings, name: 'refund', sharedQueue: 'pay' });
const orders = defineQueue({ name: 'orders', parse: String, async handle() {} });

/** Creates a handler in the function for `pay`. */
function createInvoker(definition: Definition) {
  vi.stubEnv('LANEKEEPER_WORKER', 'pay');
  onTestFinished(() => void vi.unstubAllEnvs());
  const handler = createHandler(definition, createTestBackend());
  return () => handler({ Records: [] }, { getRemainingTimeInMillis: () => 60_000 } as Context);
}

describe('a function with a hand-written entry', () => {
  it.each([bill, orders])('refuses to run $name in place of its own job', async (definition) => {
    // Creating the handler is no mistake yet: a file that the entry imports may export one for another function.
    const invoke = createInvoker(definition);

    await expect(invoke()).rejects.toMatchObject({
      code: 'entry-wrong',
      message: expect.stringContaining(
        `this function was deployed for "pay", but its entry file passes "${definition.name}" to createHandler`,
      ),
    });
  });

  it.each([[pay], [[refund, pay]]])('runs the jobs of its queue', async (definition) => {
    expect(await createInvoker(definition)()).toEqual({ batchItemFailures: [] });
  });
});

describe('a container', () => {
  const own = 'http://127.0.0.1:1/1/pay.fifo';
  const other = 'http://127.0.0.1:1/2/pay.fifo';
  const connect = () => Promise.reject(new Error('the relay must not run'));
  const relay = postgresRelayHandler(createPostgres({ connect }, createTestBackend()));

  it.each([
    [
      'another definition on its queue',
      { [own]: orders },
      'LANEKEEPER_WORKER says that this process is for "pay", but startWorker was asked to run "orders"',
    ],
    [
      'a second definition',
      { [own]: pay, [other]: bill },
      'LANEKEEPER_WORKER says that this process is for "pay", but startWorker was asked to run "bill"',
    ],
    ['the relay of postgres on its queue', { [own]: relay }, 'asked to run "postgres"'],
    [
      'its job, which has moved to a sharedQueue',
      { [own]: defineJob({ ...settings, name: 'pay', sharedQueue: 'money' }) },
      'LANEKEEPER_WORKER says that this process is for "pay", but startWorker was asked to run "money"',
    ],
    ['a job that does not share its queue', { [own]: [refund, bill] }, 'asked to run "bill"'],
    [
      'its job on another queue',
      { [other]: pay },
      `${own}, but startWorker got the queue ${other}`,
    ],
  ])('refuses to start with %s', async (_, queues, message) => {
    vi.stubEnv('LANEKEEPER_WORKER', 'pay');
    vi.stubEnv('LANEKEEPER_QUEUE', own);
    onTestFinished(() => void vi.unstubAllEnvs());

    await expect(startWorker({ queues })).rejects.toMatchObject({
      code: 'entry-wrong',
      message: expect.stringContaining(message),
    });
  });

  it('refuses the path of a wrap file', async () => {
    await expect(startWorker({ queues: { [own]: pay }, wrap: 'wrap.ts' as never })).rejects.toThrow(
      '"wrap" of startWorker must be a function, got "wrap.ts"',
    );
  });
});
