// `npm run bench -- worker`: compares `startWorker` with sqs-consumer on one emulator, each with ten messages at a time.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { setTimeout as sleep } from 'node:timers/promises';
import { CreateQueueCommand, SendMessageBatchCommand, SQSClient } from '@aws-sdk/client-sqs';
import { fifoHandler } from 'lanekeeper';
import { startWorker } from 'lanekeeper/worker';
import { showProgress } from '../scripts/process.ts';
import { setup } from '../test/aws/emulator.ts';
import { roundTo } from './measure.ts';
import { type Poll, pollWithConsumers } from './peers/sqs-consumer-poller.ts';

interface Scenario {
  readonly messages: number;
  readonly groups: number;
  /** Adds a first message that takes 5 seconds, in a group of its own. It isn't counted. */
  readonly hasSlowGroup?: true;
}

const workMs = 50;
const slowWorkMs = 5_000;

const scenarios: Readonly<Record<string, Scenario>> = {
  '100 groups': { messages: 500, groups: 100 },
  '100 groups and a slow one': { messages: 500, groups: 100, hasSlowGroup: true },
};

const pollers: Readonly<Record<string, Poll>> = {
  lanekeeper(url, work, signal) {
    const handler = fifoHandler({ parse: (body) => body, handle: ({ body }) => work(body) });
    return startWorker({ queues: { [url]: handler }, signal });
  },
  'sqs-consumer, batches of 10': pollWithConsumers(1, 10),
  '10 sqs-consumers, batches of 1': pollWithConsumers(10, 1),
};

const stopEmulator = await setup();
try {
  console.log(`Node ${process.version}. Each message waits for ${workMs} ms.`);
  for (const [title, scenario] of Object.entries(scenarios)) {
    const rows: Record<string, object> = {};
    for (const [name, poll] of Object.entries(pollers))
      rows[name] = await showProgress(`${title}: ${name}`, () => measure(poll, scenario));
    console.log(title);
    console.table(rows);
  }
} finally {
  await stopEmulator?.();
}

/** The time runs from the start of the first message to the end of the last. Requests count until the poller stops. */
async function measure(poll: Poll, scenario: Scenario) {
  const url = await fillQueue(scenario);
  const stop = new AbortController();
  const finished = new Set<string>();
  let requests = 0;
  let start = 0;
  let end = 0;
  async function work(body: string): Promise<void> {
    start ||= performance.now();
    if (body === 'slow') return sleep(slowWorkMs);
    await sleep(workMs);
    end = performance.now();
    if (finished.add(body).size === scenario.messages) stop.abort();
  }
  const countRequest = () => void requests++;
  subscribe('http.client.request.start', countRequest);
  await poll(url, work, stop.signal);
  unsubscribe('http.client.request.start', countRequest);
  return {
    'messages a second': roundTo((1_000 * scenario.messages) / (end - start), 1),
    'requests per message': roundTo(requests / scenario.messages, 2),
  };
}

async function fillQueue({ messages, groups, hasSlowGroup }: Scenario): Promise<string> {
  const sqs = new SQSClient({});
  const Attributes = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
  const { QueueUrl = '' } = await sqs.send(
    new CreateQueueCommand({ QueueName: `${crypto.randomUUID()}.fifo`, Attributes }),
  );
  const entries = Array.from({ length: messages }, (_, index) => ({
    Id: `${index}`,
    MessageBody: `${index}`,
    MessageGroupId: `${index % groups}`,
  }));
  if (hasSlowGroup) entries.unshift({ Id: 'slow', MessageBody: 'slow', MessageGroupId: 'slow' });
  while (entries.length > 0)
    await sqs.send(new SendMessageBatchCommand({ QueueUrl, Entries: entries.splice(0, 10) }));
  sqs.destroy();
  return QueueUrl;
}
