import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { SendMessageCommand, SetQueueAttributesCommand } from '@aws-sdk/client-sqs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';
import { createReceiverClient, openReceiver } from '../../../lib/aws/sqs/receiver.ts';
import { setTaskProtection } from '../../../lib/aws/task-protection.ts';
import { findWorkerLink } from '../../../lib/core/invocation/worker-link.ts';
import { zero } from '../../../lib/core/time.ts';
import { defineJob, defineQueue, hours, minutes, permanent, seconds } from '../../../lib/index.ts';
import { startWorker } from '../../../lib/worker/index.ts';
import type { QueueHandler } from '../../../lib/worker/worker.ts';
import { deploymentEnv, runCli, unreachableEndpoint } from '../../support/cli.ts';
import { receiverContract } from '../../support/contract/receiver.contract.ts';
import { testTime } from '../../support/job-rows.ts';
import { queueCases, toAttributes } from '../../support/queue-settings.ts';
import { startProxy } from '../support/proxy.ts';
import {
  countMessages,
  createFifoQueue,
  readQueueArn,
  receiveMessages,
} from '../support/queues.ts';
import { shortestPollSeconds } from '../support/real-aws.ts';
import { createTestResources } from '../support/resources.ts';
import { startStubEndpoint } from '../support/stub-endpoint.ts';

const sqs = createReceiverClient();
const doNothing = async () => {};

/** The emulators differ from AWS in these cases, so we expect them to fail there. */
const deviations: Readonly<Record<string, readonly string[]>> = {
  ministack: ['returns the same messages for a repeated receive'],
  localstack: [
    'returns the same messages for a repeated receive',
    'reports an unknown receipt handle as lost',
  ],
};

async function createQueueWith(...bodies: readonly string[]): Promise<string> {
  const QueueUrl = await createFifoQueue();
  for (const body of bodies)
    await sqs.send(
      new SendMessageCommand({
        QueueUrl,
        MessageBody: body,
        MessageGroupId: 'A',
        MessageDeduplicationId: body,
      }),
    );
  return QueueUrl;
}

afterEach(() => void vi.unstubAllEnvs());

receiverContract(
  'SQS',
  async (bodies) => {
    const receiver = await openReceiver(sqs, await createQueueWith(...bodies));
    const receive = receiver.receive.bind(receiver);
    receiver.receive = (request) => receive({ ...request, waitTime: seconds(shortestPollSeconds) });
    return { receiver, pass: sleep };
  },
  deviations[process.env['TEST_EMULATOR'] ?? ''],
);

describe('startWorker', () => {
  it('spends no receive of a waiting message on a queue that allows only three', async () => {
    const bodies = ['A1', 'A2', 'A3', 'A4', 'A5', 'A6'];
    const QueueUrl = await createQueueWith(...bodies);
    const { arn: deadLetterTargetArn } = await openReceiver(sqs, await createFifoQueue());
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 3 });
    await sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes: { RedrivePolicy } }));
    const stop = new AbortController();
    const tries: string[] = [];
    const handler: QueueHandler = async ({ Records }, context) => {
      const [name = ''] = Records.map((r) => `${r.body} ${r.attributes.ApproximateReceiveCount}`);
      if (tries.push(name) === 12) stop.abort();
      findWorkerLink(context)?.setRetryDelay(zero);
      if (name.endsWith(' 1')) throw new Error('the first try fails');
    };

    await startWorker({ queues: { [QueueUrl]: handler }, signal: stop.signal, observe: doNothing });

    expect(tries).toEqual(bodies.flatMap((body) => [`${body} 1`, `${body} 2`]));
  });

  it.each(queueCases)(
    'checks the queue of a $kind, but not the dead-letter queue that it may not read, with $name',
    async ({ kind, problem, ...given }) => {
      vi.stubEnv('LANEKEEPER_TABLES', '{"messages":"messages","jobs":"jobs"}');
      vi.stubEnv('LANEKEEPER_BUCKET', 'bucket');
      vi.stubEnv('LANEKEEPER_TARGETS', '{"dead-letters":"https://sqs/1/dead.fifo"}');
      const deadLetterArn = await readQueueArn(
        await createFifoQueue(toAttributes(given.deadLetters)),
      );
      const url = await createFifoQueue(toAttributes(given.queue, deadLetterArn));
      const handler = {
        'fifo-handler': doNothing,
        definition: defineQueue({ name: 'orders', parse: String, handle: doNothing }),
        job: defineJob({ name: 'copy', input: z.null(), run: doNothing }),
      }[kind];

      const outcome = await startWorker({
        queues: { [url]: handler },
        signal: AbortSignal.abort(),
      }).catch(String);

      const expected = problem?.isAboutDeadLetters ? undefined : problem;
      expect(outcome).toEqual(expected && expect.stringMatching(expected.pattern));
    },
  );

  it('accepts the queue that wakes the relay of PostgreSQL, whose messages expire', async () => {
    const deadLetterTargetArn = await readQueueArn(await createFifoQueue());
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1_000 });
    const url = await createFifoQueue({ MessageRetentionPeriod: '360', RedrivePolicy });

    await expect(
      startWorker({ queues: { [url]: doNothing }, signal: AbortSignal.abort() }),
    ).resolves.toBeUndefined();
  });

  it("obeys AWS_ENDPOINT_URL, as do its handler and the command line, if a queue's URL has another host", async () => {
    const deadLetters = await createFifoQueue();
    const hide = (url: string) => unreachableEndpoint + new URL(url).pathname;
    const targets = {
      'queue-orders': hide(await createFifoQueue()),
      'dead-letters': hide(deadLetters),
    };
    const env = deploymentEnv({ ...(await createTestResources()).settings, targets });
    const sent = await runCli(['queues', 'send', 'orders', 'A1', '--group', 'A'], { env });
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    const stop = new AbortController();
    const handle = () => Promise.reject(permanent('bad', 'the order is bad'));

    await startWorker({
      queues: { [targets['queue-orders']]: defineQueue({ name: 'orders', parse: String, handle }) },
      signal: stop.signal,
      observe: ({ kind }) => void (kind === 'message-dead-lettered' && stop.abort()),
    });

    expect(sent).toMatchObject({ code: 0 });
    expect(await receiveMessages(deadLetters)).toMatchObject([{ Body: 'A1' }]);
  });

  it('runs a defined queue, with its timeout', async () => {
    vi.stubEnv('LANEKEEPER_TABLES', '{"messages":"messages"}');
    vi.stubEnv('LANEKEEPER_TARGETS', JSON.stringify({ 'dead-letters': await createQueueWith() }));
    const url = await createQueueWith('A1');
    const stop = new AbortController();
    const timesLeft: number[] = [];
    const orders = defineQueue({
      name: 'orders',
      parse: String,
      timeout: hours(2),
      runOn: 'container',
      async handle(_, { remaining }) {
        timesLeft.push(Math.round(remaining() / hours(1)));
        stop.abort();
      },
    });

    await startWorker({ queues: { [url]: orders }, signal: stop.signal });

    expect(timesLeft).toEqual([2]);
    expect(await countMessages(url)).toBe(0);
  });

  it('processes a queue until its signal fires', async () => {
    const url = await createQueueWith('A1', 'A2', 'A3');
    const stop = new AbortController();
    const bodies: string[] = [];
    const handler: QueueHandler = async ({ Records }) => {
      if (bodies.push(...Records.map(({ body }) => body)) === 2) stop.abort();
    };

    await startWorker({ queues: { [url]: handler }, concurrency: 1, signal: stop.signal });

    expect(bodies).toEqual(['A1', 'A2']);
    expect(await receiveMessages(url)).toMatchObject([{ Body: 'A3' }]);
  });

  it.each([
    [{}, 'got no queue'],
    [{ '': doNothing }, 'must be the URL of a queue, got ""'],
    [{ 'https://queue': undefined as never }, 'must be a function or a definition, got undefined'],
  ])('refuses the queues %o', async (queues, message) => {
    await expect(startWorker({ queues })).rejects.toThrow(message);
  });

  it('names a queue that it cannot reach', async () => {
    await using server = await startStubEndpoint(() => ({ status: 503, body: '{}' }));
    vi.stubEnv('AWS_ENDPOINT_URL_SQS', server.url);

    await expect(startWorker({ queues: { [server.url]: doNothing } })).rejects.toThrow(
      `could not look up the queue at ${server.url}`,
    );
  });

  it('names a queue that does not exist, and stops listening for SIGTERM', async () => {
    const url = (await createFifoQueue()).replace('.fifo', '-missing.fifo');
    const listeners = process.listeners('SIGTERM');

    await expect(startWorker({ queues: { [url]: doNothing } })).rejects.toThrow(
      `there is no queue at ${url}`,
    );
    expect(process.listeners('SIGTERM')).toEqual(listeners);
  });

  it.each([
    'GetQueueAttributes',
    'ReceiveMessage',
    'DeleteMessageBatch',
    'ChangeMessageVisibilityBatch',
  ])('names the missing right for %s', async (operation) => {
    await using proxy = await startProxy();
    const url = proxy.url + new URL(await createFifoQueue()).pathname;
    vi.stubEnv('AWS_ENDPOINT_URL_SQS', proxy.url);
    proxy.deny(operation);

    await expect(startWorker({ queues: { [url]: doNothing } })).rejects.toThrow(
      `may not call sqs:${operation.replace('Batch', '')} on ${url}`,
    );
  });
});

describe('a receive', () => {
  async function stubReceives(answer: () => { status?: number; body: string }) {
    const Attributes = { QueueArn: 'arn:aws:sqs:eu-west-1:000000000000:orders.fifo' };
    const server = await startStubEndpoint((body) =>
      body.includes('WaitTimeSeconds') ? answer() : { body: JSON.stringify({ Attributes }) },
    );
    vi.stubEnv('AWS_ENDPOINT_URL_SQS', server.url);
    return server;
  }

  it.each(['KmsAccessDenied', 'KMS.AccessDeniedException'])(
    'that fails with %s ends the start, and names the right',
    async (name) => {
      const stop = new AbortController();
      await using server = await stubReceives(() => ({
        status: 400,
        body: `{"__type":"${name}"}`,
      }));
      const queues = { [server.url]: doNothing };

      await expect(
        startWorker({ queues, signal: stop.signal, observe: () => stop.abort() }),
      ).rejects.toThrow(`may not call kms:Decrypt on the key of ${server.url}`);
    },
  );

  it.each([
    [100, [900]],
    [5_000, []],
  ])('that is empty after %i ms pauses for %j ms', async (responseTime, expected) => {
    let now = testTime(0);
    const pauses: number[] = [];
    const clock = { now: () => now, sleep: async (pause: number) => void pauses.push(pause) };
    await using server = await stubReceives(() => {
      now = testTime(responseTime);
      return { body: '{}' };
    });
    const receiver = await openReceiver(createReceiverClient(), server.url, clock);

    await receiver.receive({
      limit: 1,
      visibilityTimeout: minutes(3),
      waitTime: seconds(5),
      attemptId: 'a',
    });

    expect(pauses).toEqual(expected);
  });
});

describe('on ECS', () => {
  it('the task is protected while a message runs', async () => {
    const stop = new AbortController();
    const requests: string[] = [];
    await using agent = await startStubEndpoint((body, { method, url }) => {
      requests.push(`${method} ${url} ${body}`);
      stop.abort();
      return { body: '{"protection":{}}' };
    });
    vi.stubEnv('ECS_AGENT_URI', agent.url);
    const handler = async () => void (await once(stop.signal, 'abort'));

    await startWorker({
      queues: { [await createQueueWith('A1')]: handler },
      concurrency: 1,
      signal: stop.signal,
    });

    expect(requests).toEqual([
      'PUT /task-protection/v1/state {"ProtectionEnabled":true,"ExpiresInMinutes":15}',
      'PUT /task-protection/v1/state {"ProtectionEnabled":false}',
    ]);
  });

  it.each([
    ['TASK_NOT_VALID', 'Check that the task belongs'],
    ['DEPLOYMENT_BLOCKED', 'The service has more protected tasks'],
  ])('the refusal %s is an error, even with the status 200', async (Reason, advice) => {
    await using agent = await startStubEndpoint(() => ({
      body: JSON.stringify({ failure: { Reason } }),
    }));

    await expect(setTaskProtection(agent.url, minutes(1))).rejects.toThrow(
      `(${Reason}). ${advice}`,
    );
  });
});

describe('a worker process', () => {
  function startProcess(url: string) {
    const child = spawn(process.execPath, [
      '--conditions=lanekeeper-source',
      'test/aws/support/stubborn-worker.ts',
      url,
    ]);
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  }

  it('returns its message after SIGTERM and ends with code 0, although its handler goes on', async () => {
    const url = await createQueueWith('A1');
    const child = startProcess(url);
    await once(child.stdout, 'data');
    child.kill('SIGTERM');

    expect(await once(child, 'exit')).toEqual([0, null]);
    expect(await receiveMessages(url)).toMatchObject([{ Body: 'A1' }]);
  });

  it('goes on if its log can no longer be written', async () => {
    const url = await createQueueWith('done', 'done-too');
    const child = startProcess(url);
    child.stdout.destroy();

    await expect.poll(() => countMessages(url), { timeout: 20_000 }).toBe(0);
    expect(child.exitCode).toBeNull();
  });

  it('ends with code 1 after an error outside any handler, and loses no message', async () => {
    const url = await createQueueWith('throw');

    expect(await once(startProcess(url), 'exit')).toEqual([1, null]);
    expect(await countMessages(url)).toBe(1);
  });
});
