import { globSync, readFileSync } from 'node:fs';
import {
  CreateQueueCommand,
  GetQueueUrlCommand,
  ReceiveMessageCommand,
  SQSClient,
} from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import { deploymentEnv, runCli } from '../../support/cli.ts';
import { createOrdersQueue } from './orders-queue.ts';

const orders = await createOrdersQueue();
const send = (line: string) => orders.lanekeeper('queues', 'send', ...line.split(' '));

async function receive(): Promise<string[]> {
  await orders.drain();
  return orders.processedBodies.splice(0);
}

describe('lanekeeper queues send', () => {
  it('sends a text or a file to the handler', async () => {
    const result = await send('orders hello --group A');
    await send('orders @LICENSE --group A');

    expect(result).toEqual({ code: 0, stdout: 'sent 5 bytes to group A of orders\n', stderr: '' });
    expect(await receive()).toEqual(['hello', readFileSync('LICENSE', 'utf8')]);
  });

  it('sends the same body again, unless it has the same --id', async () => {
    for (const rest of ['a', 'a', 'b --id 1', 'b --id 1']) await send(`orders ${rest} --group A`);

    expect(await receive()).toEqual(['a', 'a', 'b']);
  });

  it('sends nothing in a dry run, without a group, or if the body is too large', async () => {
    expect((await send('orders a --group A --dry-run')).stdout).toBe(
      'would send 1 byte to group A of orders\n',
    );
    expect((await send('orders a')).stderr).toContain('--group KEY is required');
    expect((await send(`orders ${'x'.repeat(1_100_000)} --group A`)).code).toBe(1);
    expect(await receive()).toEqual([]);
  });

  it('refuses a file that is not UTF-8, instead of changing its bytes', async () => {
    const [picture] = globSync('docs/images/**/*.webp');

    expect((await send(`orders @${picture} --group A`)).stderr).toMatch(/could not read .*utf-8/);
  });

  it("refuses a job's queue", async () => {
    const { QueueUrl = '' } = await new SQSClient({}).send(
      new GetQueueUrlCommand({ QueueName: orders.name }),
    );
    const env = deploymentEnv({
      tables: {},
      bucket: 'none',
      targets: { 'job-count': QueueUrl },
    });

    const { stderr } = await runCli(['queues', 'send', 'count', '{}', '--group=A'], { env });

    expect(stderr).toMatch(/"count" is the queue of a job.*jobs submit count KEY/);
    expect(await receive()).toEqual([]);
  });

  it('sends to a standard queue, which takes no group', async () => {
    const sqs = new SQSClient({});
    const QueueName = orders.name.replace('.fifo', '');
    const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName }));

    expect((await send(`${QueueName} a --group A`)).stderr).toContain('leave out --group');
    await send(`${QueueName} b`);

    expect((await sqs.send(new ReceiveMessageCommand({ QueueUrl }))).Messages).toMatchObject([
      { Body: 'b' },
    ]);
  });
});
