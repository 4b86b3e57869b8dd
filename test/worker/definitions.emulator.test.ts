import { setTimeout as sleep } from 'node:timers/promises';
import { SQS } from '@aws-sdk/client-sqs';
import middy from '@middy/core';
import httpErrorHandler from '@middy/http-error-handler';
import { afterEach, describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { createHandler } from '../../lib/aws/index.ts';
import { type Definition, defineJob, defineQueue, fifoHandler, hours } from '../../lib/index.ts';
import { startWorker, type WorkerSettings } from '../../lib/worker/index.ts';
import { countMessages, createFifoQueue } from '../aws/support/queues.ts';
import { createTestResources } from '../aws/support/resources.ts';
import { deploymentEnv } from '../support/cli.ts';

const queueSettings = { name: 'orders', parse: String, runOn: 'container' } as const;
const wrap = (definition: Definition) => middy(createHandler(definition));
const answerErrors = (definition: Definition) =>
  wrap(definition).use(httpErrorHandler({ logger: false }));

afterEach(() => void vi.unstubAllEnvs());

/** Gives this process the variables of the container for `orders`, whose queue gets a message for each group. */
async function deployOrders(groups: Iterable<string>): Promise<string> {
  const QueueUrl = await createFifoQueue();
  const variables = {
    ...deploymentEnv((await createTestResources()).settings),
    LANEKEEPER_WORKER: 'orders',
    LANEKEEPER_QUEUE: QueueUrl,
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const sqs = new SQS({});
  for (const id of groups)
    await sqs.sendMessage({
      QueueUrl,
      MessageBody: id,
      MessageGroupId: id,
      MessageDeduplicationId: id,
    });
  return QueueUrl;
}

/** Returns the first failure that the worker reports. With one slot, it has no open receive to wait for. */
async function runUntilFailure(settings: WorkerSettings): Promise<unknown> {
  const stop = new AbortController();
  await startWorker({
    ...settings,
    concurrency: 1,
    signal: stop.signal,
    observe: (event) => void ('failure' in event && stop.abort(event.failure)),
  });
  return stop.signal.reason;
}

describe('startWorker with a definition', () => {
  it.each([
    ['without wrap', {}],
    ['with wrap', { wrap }],
  ])('obeys its timeout and its concurrency %s', async (_, settings) => {
    const url = await deployOrders('AB');
    const stop = new AbortController();
    const log: string[] = [];
    const orders = defineQueue({
      ...queueSettings,
      timeout: hours(2),
      concurrency: 1,
      async handle(_, { remaining }) {
        log.push(`${Math.round(remaining() / hours(1))} hours left`);
        await sleep(500);
        if (log.push('end') === 4) stop.abort();
      },
    });

    await startWorker({ ...settings, queues: { [url]: orders }, signal: stop.signal });

    expect(log).toEqual(['2 hours left', 'end', '2 hours left', 'end']);
    expect(await countMessages(url)).toBe(0);
  });

  it('runs more than ten groups at once if only the worker has a concurrency', async () => {
    const url = await deployOrders('ABCDEFGHIJK');
    const stop = new AbortController();
    let started = 0;
    const handle = async () => {
      if (++started === 11) stop.abort();
      while (!stop.signal.aborted) await sleep(10);
    };
    const orders = defineQueue({ ...queueSettings, timeout: hours(2), handle });

    await startWorker({ queues: { [url]: orders }, concurrency: 11, signal: stop.signal });

    expect(await countMessages(url)).toBe(0);
  });

  it('keeps the message if wrap answers an error', async () => {
    const url = await deployOrders('A');

    const failure = await runUntilFailure({
      queues: { [url]: defineQueue({ ...queueSettings, async handle() {} }) },
      wrap: (definition) =>
        answerErrors(definition).before(() => Promise.reject(new Error('no secret'))),
    });

    expect(failure).toMatchObject({ code: 'response-invalid' });
    expect(await countMessages(url)).toBe(1);
  });

  it.each([
    ['createHandler', (definition: Definition) => createHandler(definition)],
    ['middy', wrap],
    ['middleware that answers errors', answerErrors],
  ])('runs nothing and keeps the message if %s hides the definition', async (_, hide) => {
    const url = await deployOrders('A');
    const handle = vi.fn(async () => {});

    const failure = await runUntilFailure({
      queues: { [url]: hide(defineQueue({ ...queueSettings, handle })) },
    });

    expect(failure).toMatchObject({
      code: 'entry-wrong',
      message: expect.stringContaining(`call createHandler inside startWorker's "wrap" function`),
    });
    expect(handle).not.toHaveBeenCalled();
    expect(await countMessages(url)).toBe(1);
  });

  it('wraps the jobs of a shared queue together, and leaves a fifoHandler on another queue alone', async () => {
    const jobs = ['pay', 'bill'].map((name) =>
      defineJob({ name, sharedQueue: 'orders', input: z.null(), async run() {} }),
    );
    const plain = fifoHandler({ parse: String, async handle() {} });
    const queues = { [await deployOrders([])]: jobs, [await createFifoQueue()]: plain };
    const spy = vi.fn(wrap);

    await startWorker({ queues, wrap: spy, signal: AbortSignal.abort() });

    expect(spy.mock.calls).toEqual([[jobs]]);
  });
});
