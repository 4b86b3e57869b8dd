import { ReceiveMessageCommand, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it } from 'vitest';
import {
  countMessages,
  createFifoQueue,
  drainQueue,
  readQueueArn,
} from '../../aws/support/queues.ts';
import { createTestResources } from '../../aws/support/resources.ts';
import { deploymentEnv, runCli, splitLines, withoutPreview } from '../../support/cli.ts';

const sqs = new SQSClient({});
const { settings } = await createTestResources();

/** Creates the queues `orders` and `cancellations`, which share a dead-letter queue. */
async function createQueues() {
  const dead = await createFifoQueue();
  const deadLetterTargetArn = await readQueueArn(dead);
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 });
  const orders = await createFifoQueue({ RedrivePolicy });
  const cancellations = await createFifoQueue({ RedrivePolicy });
  const env = deploymentEnv({
    ...settings,
    targets: { ...settings.targets, orders, cancellations },
  });
  const run = (line: string) => runCli(['dead-letters', ...line.split(' ')], { env });
  return { dead, orders, cancellations, run };
}

/** Lets SQS move one message of each queue, and sends a third dead letter that names no queue. All are in one group. */
async function createMixedLetters() {
  const queues = await createQueues();
  const cancellationId = await makeSqsMove(queues.cancellations, 'cancellation');
  await makeSqsMove(queues.orders, 'moved');
  await send(queues.dead, 'sent');
  const note = `The dead-letter queue also has messages from ${queues.cancellations.split('/').at(-1)}, which were left alone.`;
  return { ...queues, cancellationId, note };
}

async function makeSqsMove(QueueUrl: string, body: string) {
  const { MessageId } = await send(QueueUrl, body);
  while ((await countMessages(QueueUrl)) > 0)
    await sqs.send(
      new ReceiveMessageCommand({ QueueUrl, VisibilityTimeout: 1, WaitTimeSeconds: 1 }),
    );
  return MessageId;
}

function send(QueueUrl: string, body: string, MessageAttributes = {}) {
  const ids = { MessageGroupId: 'ada', MessageDeduplicationId: body };
  return sqs.send(
    new SendMessageCommand({ QueueUrl, MessageBody: body, MessageAttributes, ...ids }),
  );
}

const drainBodies = async (url: string) => (await drainQueue(url)).map(({ Body }) => Body);

describe('a dead letter that SQS has moved from another queue', () => {
  it('is redriven only to its own queue', async () => {
    const { run, note, orders, cancellations } = await createMixedLetters();

    const { stderr } = await run('redrive orders --yes');
    await run('redrive cancellations --yes');

    expect(await drainBodies(orders)).toEqual(['moved', 'sent']);
    expect(await drainBodies(cancellations)).toEqual(['cancellation']);
    expect(splitLines(withoutPreview(stderr))).toEqual([note, 'sent back 2 dead letters']);
  });

  it('is neither listed nor purged, not even by its id', async () => {
    const { run, note, dead, cancellationId } = await createMixedLetters();

    const list = await run('list orders --json');
    const listById = await run(`list orders --id ${cancellationId}`);
    const purgeById = await run(`purge orders --id ${cancellationId} --yes`);
    const dryRun = await run('purge orders --all --dry-run');
    const purge = await run('purge orders --all --yes');

    expect(splitLines(list.stdout)).toHaveLength(2);
    expect(listById).toMatchObject({ code: 1, stderr: `${note}\n` });
    expect(purgeById.code).toBe(1);
    expect(splitLines(withoutPreview(purgeById.stderr))).toEqual([
      note,
      'deleted 0 dead letters',
      '',
      expect.stringContaining(`Nothing matched --id "${cancellationId}"`),
      expect.stringContaining('$ lanekeeper dead-letters list orders'),
    ]);
    expect(splitLines(dryRun.stderr)).toEqual([note, 'would delete 2 dead letters']);
    expect(splitLines(withoutPreview(purge.stderr))).toEqual([note, 'deleted 2 dead letters']);
    expect(await drainBodies(dead)).toEqual(['cancellation']);
  });
});

describe('lanekeeper dead-letters', () => {
  it('redrives what a handler has sent only to the queue in its reason', async () => {
    const { run, dead, orders, cancellations } = await createQueues();
    for (const [body, url] of Object.entries({ cancellation: cancellations, order: orders })) {
      const StringValue = JSON.stringify({ code: 'bad', queue: url.split('/').at(-1) });
      await send(dead, body, { lanekeeper: { DataType: 'String', StringValue } });
    }

    await run('redrive orders --yes');
    await run('redrive cancellations --yes');

    expect(await drainBodies(orders)).toEqual(['order']);
    expect(await drainBodies(cancellations)).toEqual(['cancellation']);
  });

  it('announces in a dry run all 14 dead letters of a group that it then purges', async () => {
    const { run, dead } = await createQueues();
    for (let n = 0; n < 14; n++) await send(dead, `${n}`);

    const dryRun = await run('purge orders --all --dry-run');
    const purge = await run('purge orders --all --yes');

    expect(splitLines(dryRun.stderr).at(-1)).toBe(
      'would delete 10 dead letters, and up to about 4 more that SQS did not show',
    );
    expect(withoutPreview(purge.stderr)).toBe('deleted 14 dead letters\n');
  });

  it('fails to list an unknown id', async () => {
    const { run, dead } = await createQueues();
    await send(dead, 'sent');

    expect(await run('list orders --id unknown')).toMatchObject({
      code: 1,
      stdout: 'no dead letters found\n',
    });
  });
});
