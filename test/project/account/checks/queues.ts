import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  ChangeMessageVisibilityCommand,
  ReceiveMessageCommand,
  SendMessageBatchCommand,
  SendMessageCommand,
} from '@aws-sdk/client-sqs';
import { targets } from '../../../../lib/core/stored/names.ts';
import { minutes } from '../../../../lib/index.ts';
import { createFifoQueue, readQueueArn, waitForMessages } from '../../../aws/support/queues.ts';
import { type Behaviour, log } from '../app/definitions.ts';
import { type Assumption, formatSeconds, NotChecked, waitFor } from '../assumption.ts';
import { isOnEmulator } from '../clients.ts';
import { type Context, expectLog, runCli } from '../context.ts';

export const queues: readonly Assumption[] = [
  {
    id: 'partial-batch',
    claim:
      'When a handler reports some messages of a batch as failed, Lambda leaves those messages in the queue, and still delivers each group in order',
    source: 'Lambda developer guide, "Handling errors for an SQS event source"',
    code: 'lib/batch/run-batch.ts',
    method: 'Sends ten messages to each of three groups, of which one fails once',
    async check(context) {
      const runGroup = async (failing: number) => {
        const behaviours = Array<Behaviour>(10).fill('fine').with(failing, 'fails once');
        const group = `batch-${failing}`;
        await expectLog(context, group, await sendOrders(context, group, behaviours));
      };
      await Promise.all([0, 4, 9].map(runGroup));
      return 'All 30 were handled in order.';
    },
  },
  {
    id: 'redrive',
    claim:
      'If a dead letter is sent back to its queue with a new deduplication id, SQS delivers it, even within 5 minutes of the original message',
    source: 'SQS developer guide, "Using the message deduplication ID"',
    code: 'lib/tools/operations/queues/redrive.ts',
    method: 'Makes a dead letter, and runs `lanekeeper dead-letters redrive`',
    async check(context) {
      const [dead = '', next = ''] = await sendOrders(context, 'dead', [
        'fails until fixed',
        'fine',
      ]);
      await expectLog(context, 'dead', [next]);
      await fix(context, 'dead');
      const redrive = ['dead-letters', 'redrive', 'orders', '--group', 'dead', '--yes'];
      await waitForOutput(context, redrive, /sent back 1 /);
      await expectLog(context, 'dead', [next, dead]);
      return 'The group went on without the dead letter, which ran after the redrive.';
    },
  },
  {
    id: 'saved-handle',
    claim:
      "A message's receipt handle still works after the invocation that received it has ended, even for another IAM role. `lanekeeper groups retry` uses a saved handle to make a failed message visible before its retry delay is over",
    source: 'API reference of ChangeMessageVisibility, which does not say who may use a handle',
    code: 'lib/tools/operations/queues/message-actions.ts',
    method: 'A message asks to wait for 10 minutes, and `lanekeeper groups retry` ends that wait',
    async check(context) {
      const entries = await sendOrders(context, 'slow', ['waits once', 'fine']);
      await waitForOutput(context, ['groups', 'show', 'orders', 'slow'], /slow-down/);
      const start = Date.now();
      await runCli(context, 'groups', 'retry', 'orders', 'slow');
      await expectLog(context, 'slow', entries);
      const observed = `The group had continued after ${formatSeconds(Date.now() - start)}.`;
      assert.ok(Date.now() - start < minutes(5), observed);
      return observed;
    },
  },
  {
    id: 'receive-count',
    claim:
      'A message that SQS delivers again keeps its message id, and has a receive count above 1. A message with a count of 1 is therefore new, so lanekeeper saves a DynamoDB read by not looking for its id among the processed messages',
    source: 'API reference of ReceiveMessage, which calls the count approximate',
    code: 'lib/queues/redelivery.ts',
    method: 'Receives a batch, abandons it as a crash would, and receives it again',
    async check(context) {
      const QueueUrl = await createFifoQueue();
      for (const body of ['first', 'second', 'third']) await send(context, QueueUrl, body);
      const first = await receiveCounts(context, QueueUrl);
      const second = await receiveCounts(context, QueueUrl);
      const counts = [...first.keys()].flatMap((id) => second.get(id) ?? []);
      assert.ok(counts.length > 0, 'No message came back with its id.');
      const observed = `The messages came back with the counts ${counts.join(', ')}.`;
      assert.ok(Math.min(...counts) > 1, observed);
      return observed;
    },
  },
  {
    id: 'receive-limit',
    claim:
      'SQS moves a message to the dead-letter queue when it has been received more often than the queue allows. The next message of its group is then delivered',
    source: 'SQS developer guide, "Using dead-letter queues"',
    code: 'lib/batch/retries/dead-letter.ts',
    method: 'Receives a message once more than its queue allows',
    async check(context) {
      const deadLetters = await createFifoQueue();
      const deadLetterTargetArn = await readQueueArn(deadLetters);
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 });
      const QueueUrl = await createFifoQueue({ RedrivePolicy });
      for (const body of ['first', 'second']) await send(context, QueueUrl, body);
      const receive = new ReceiveMessageCommand({
        QueueUrl,
        VisibilityTimeout: 1,
        WaitTimeSeconds: 2,
      });
      await waitFor(context.signal, {
        what: 'the second message of the group',
        read: async () => (await context.clients.sqs.send(receive)).Messages?.[0]?.Body,
        until: (body) => body === 'second',
      });
      const [moved] = await waitForMessages(deadLetters, 1);
      assert.equal(moved?.Body, 'first', `The dead-letter queue has ${moved?.Body}.`);
      return 'The first message moved, and the second was delivered.';
    },
  },
  {
    id: 'head-alone',
    claim:
      "If the first message of a group becomes visible while the messages behind it are still hidden, SQS delivers the first message alone. When lanekeeper delays a failed message, it hides the later messages a few seconds longer than the failed one. The retry then doesn't raise their receive counts, which would bring them closer to the dead-letter queue. No guarantee depends on this assumption",
    source: 'SQS developer guide, "FIFO queue delivery logic", which does not describe this case',
    code: ['lib/batch/visibility.ts', 'lib/worker/run-group.ts'],
    method: 'Receives three messages of a group, makes only the first visible, and receives again',
    async check(context) {
      const { sqs } = context.clients;
      const QueueUrl = await createFifoQueue();
      for (const body of ['first', 'second', 'third']) await send(context, QueueUrl, body);
      const request = {
        QueueUrl,
        MaxNumberOfMessages: 10,
        VisibilityTimeout: 120,
        WaitTimeSeconds: 10,
      };
      const receive = async () =>
        (await sqs.send(new ReceiveMessageCommand(request))).Messages ?? [];
      const [head, ...rest] = await receive();
      if (rest.length === 0) throw new NotChecked('SQS did not deliver the messages together.');
      const change = { QueueUrl, ReceiptHandle: head?.ReceiptHandle, VisibilityTimeout: 1 };
      await sqs.send(new ChangeMessageVisibilityCommand(change));
      const bodies = (await receive()).map(({ Body }) => Body);
      assert.deepEqual(bodies, ['first'], `SQS delivered ${bodies.join(', ') || 'nothing'}.`);
      return 'The first message came alone.';
    },
  },
  {
    id: 'deduplication-ends',
    claim:
      "SQS forgets a deduplication id 5 minutes after the first message, even if duplicates arrive in the meantime. This lets lanekeeper send a job's message again if the first one was lost",
    source: 'API reference of SendMessage, which does not say whether a copy extends the time',
    code: 'lib/jobs/engine/messages.ts',
    method: 'Sends the same message every 30 seconds, until it is delivered again',
    async check(context) {
      if (isOnEmulator()) throw new NotChecked('It takes over 5 minutes, so it runs only on AWS.');
      const url = await createFifoQueue();
      const start = Date.now();
      await send(context, url, 'same');
      assert.equal((await waitForMessages(url, 1)).length, 1, 'The message was not delivered.');
      while (Date.now() - start < minutes(7)) {
        await sleep(30_000, undefined, { signal: context.signal });
        await send(context, url, 'same');
        const waited = Date.now() - start;
        if ((await waitForMessages(url, 0)).length === 0) continue;
        const observed = `The copy after ${formatSeconds(waited)} was delivered.`;
        assert.ok(waited >= minutes(5), observed);
        return observed;
      }
      assert.fail('SQS still drops the copies after 7 minutes.');
    },
  },
];

/** Sends up to ten messages of one group, and returns the entries that they will write to its log. */
async function sendOrders(
  { clients, resources }: Context,
  group: string,
  behaviours: readonly Behaviour[],
): Promise<string[]> {
  const Entries = behaviours.map((behaviour, index) => ({
    Id: `${group}-${index}`,
    MessageBody: JSON.stringify({ group, entry: `${group}-${index}`, behaviour }),
    MessageGroupId: group,
    MessageDeduplicationId: `${group}-${index}`,
  }));
  const QueueUrl = resources.targets[targets.queue('orders')];
  const { Failed = [] } = await clients.sqs.send(
    new SendMessageBatchCommand({ QueueUrl, Entries }),
  );
  if (Failed.length > 0) throw new Error(`SQS refused a message: ${JSON.stringify(Failed)}`);
  return Entries.map(({ Id }) => Id);
}

function send({ clients }: Context, QueueUrl: string, body: string) {
  const ids = { MessageGroupId: 'A', MessageDeduplicationId: body };
  return clients.sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: body, ...ids }));
}

/** Waits for a batch, which returns after a second. The result has the receive count for each message's id. */
async function receiveCounts({ clients, signal }: Context, QueueUrl: string) {
  const receive = new ReceiveMessageCommand({
    QueueUrl,
    MaxNumberOfMessages: 10,
    MessageSystemAttributeNames: ['ApproximateReceiveCount'],
    VisibilityTimeout: 1,
    WaitTimeSeconds: 2,
  });
  const messages = await waitFor(signal, {
    what: 'a batch of messages',
    read: async () => (await clients.sqs.send(receive)).Messages ?? [],
    until: ({ length }) => length > 0,
  });
  return new Map(
    messages.map((each) => [each.MessageId, Number(each.Attributes?.ApproximateReceiveCount)]),
  );
}

function fix({ backend }: Context, group: string) {
  const key = { id: `${group}-fixed` };
  return backend.store.commit([{ kind: 'put', table: log.name, key, fields: {}, when: [] }]);
}

function waitForOutput(context: Context, args: readonly string[], expected: RegExp) {
  return waitFor(context.signal, {
    what: `lanekeeper ${args.join(' ')} to print ${expected}`,
    read: () => runCli(context, ...args),
    until: (output) => expected.test(output),
  });
}
