import type { Context } from 'aws-lambda';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createHandler } from '../../../lib/aws/create-handler.ts';
import { type Definition, defineJob, defineQueue } from '../../../lib/index.ts';
import {
  createContext,
  createRecord,
  createSqsEvent,
  createTestBackend,
} from '../../support/backend.ts';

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

describe('a container with a hand-written entry', () => {
  /** Lets `orders` handle a message of this queue, in the container for `pay`. */
  function receiveFrom(queue: string) {
    vi.stubEnv('LANEKEEPER_WORKER', 'pay');
    vi.stubEnv('LANEKEEPER_QUEUE', 'https://sqs.example/1/pay.fifo');
    onTestFinished(() => void vi.unstubAllEnvs());
    const backend = createTestBackend();
    const record = { ...createRecord('A1'), eventSourceARN: `arn:aws:sqs:eu-west-1:1:${queue}` };
    return createHandler(orders, backend)(createSqsEvent(record), createContext(backend));
  }

  it('refuses to run another definition on its own queue', async () => {
    await expect(receiveFrom('pay.fifo')).rejects.toMatchObject({ code: 'entry-wrong' });
  });

  it('may read a further queue', async () => {
    expect(await receiveFrom('orders.fifo')).toEqual({ batchItemFailures: [] });
  });
});
