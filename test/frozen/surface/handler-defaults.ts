// Collects the defaults that show only while code runs, such as how many messages a handler processes in parallel.

import { setImmediate } from 'node:timers/promises';
import type { Context, KinesisStreamEvent, SQSEvent } from 'aws-lambda';
import {
  type Definition,
  type Duration,
  defineJob,
  defineQueue,
  defineTable,
  fifoHandler,
  type HandlerContext,
  minutes,
  seconds,
  streamHandler,
} from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import * as v from 'valibot';
import { startLocalSource } from '../../support/local-source.ts';
import { contextWithTimeLeft, sqsRecord } from '../../support/sqs-events.ts';
import { TestWorker } from '../../support/worker.ts';
import { emptyJob, emptyQueue } from './empty.ts';
import { valueFact } from './surface-file.ts';

export async function collectHandlerDefaults(): Promise<string[]> {
  return [
    ...(await observeConcurrency()),
    ...(await observeWorker()),
    valueFact('defineQueue', 'margin with a timeout of 10 s', await observeMargin(seconds(10))),
    valueFact('defineQueue', 'margin with a timeout of 60 s', await observeMargin(seconds(60))),
    valueFact('defineQueue', 'inbox rows per message', (await listInboxLifetimes({})).length),
    valueFact('defineQueue', 'inbox.retention', (await listInboxLifetimes({ inbox: true }))[0]),
    valueFact('file.url', 'expiresIn', await observeLinkLifetime()),
    valueFact('tables.query', 'descending', await observeDescending()),
  ];
}

async function observeConcurrency(): Promise<string[]> {
  const ids = Array.from({ length: 120 }, (_, i) => String(i));
  const sqs = { Records: ids.map((id) => sqsRecord(id, { group: id, body: 'null' })) };
  const kinesis = {
    Records: ids.map((id) => ({
      eventSource: 'aws:kinesis',
      eventSourceARN: 'arn:aws:kinesis:eu-west-1:123456789012:stream/clicks',
      eventID: id,
      kinesis: {
        partitionKey: id,
        sequenceNumber: id,
        data: btoa('null'),
        approximateArrivalTimestamp: 0,
      },
    })),
  } as KinesisStreamEvent;
  const schema = v.null();
  const invocations: Record<
    string,
    (work: () => Promise<void>, context: Context) => Promise<unknown>
  > = {
    fifoHandler: (handle, context) => fifoHandler({ schema, handle })(sqs, context),
    'fifoHandler with handleBatch': (handleBatch, context) =>
      fifoHandler({ schema, handleBatch })(sqs, context),
    streamHandler: (handle, context) =>
      streamHandler({ source: 'kinesis', schema, handle })(kinesis, context),
    async defineQueue(handle) {
      const orders = defineQueue({ name: 'orders', schema, handle, fifo: false });
      // A local queue delivers at most ten messages at a time, so we replace its one message with a larger batch.
      const wrap = (definition: Definition) => {
        const handler = createHandler(definition);
        return ({ Records }: SQSEvent, context: Context) => {
          const copies = Records.flatMap((record) =>
            ids.map((messageId) => ({ ...record, messageId })),
          );
          return handler({ Records: copies }, context);
        };
      };
      await using local = await startLocal({ queues: [orders], wrap });
      await local.queue(orders).send(null);
      await local.runUntilIdle();
    },
  };

  const facts: string[] = [];
  for (const [name, invoke] of Object.entries(invocations)) {
    let [running, peak] = [0, 0];
    const work = async (): Promise<void> => {
      peak = Math.max(peak, ++running);
      await setImmediate();
      running--;
    };
    await invoke(work, contextWithTimeLeft(minutes(15)));
    facts.push(valueFact(name, 'concurrency', peak));
  }
  return facts;
}

const waitForAbort = ({ signal }: HandlerContext): Promise<void> =>
  new Promise((resolve) => signal.addEventListener('abort', () => resolve()));

/** Stops a container's worker while all of its handlers hang. */
async function observeWorker(): Promise<string[]> {
  const test = new TestWorker();
  test.send(...'ABCDEFGHIJKLMNOPQRSTUVWXYZ');
  test.start(test.createHandler((_, context) => waitForAbort(context)));
  await test.advance(1);
  const started = test.log.length;
  test.worker.stop();
  await test.advance(300);
  const abortedAt = Number(test.log[started]?.split(' at ')[1]);
  return [
    valueFact('startWorker', 'concurrency', started),
    valueFact('startWorker', 'shutdownTimeout', seconds(abortedAt - 1)),
  ];
}

/** Returns how long before the function's timeout the handler's signal fires. */
async function observeMargin(timeout: Duration): Promise<number | undefined> {
  let margin: number | undefined;
  const orders = defineQueue({
    ...emptyQueue,
    name: 'orders',
    timeout,
    async handle(_, context) {
      const start = local.clock.now();
      await waitForAbort(context);
      margin ??= start + timeout - local.clock.now();
    },
  });
  await using local = await startLocal({ queues: [orders] });
  await local.queue(orders).send(null, { group: 'ada' });
  await local.clock.advance(timeout);
  return margin;
}

/** Processes one message, and returns the lifetime of each row that it has left in the messages table. */
async function listInboxLifetimes(settings: { readonly inbox?: true }): Promise<number[]> {
  const orders = defineQueue({ ...emptyQueue, ...settings, name: 'orders' });
  const started = startLocalSource({ queues: [orders] });
  await using local = started.local;
  const sentAt = local.clock.now();
  await local.queue(orders).send(null, { group: 'ada' });
  await local.runUntilIdle();
  return started.store.rawRows('messages').map(({ ttl }) => seconds(Number(ttl)) - sentAt);
}

async function observeLinkLifetime(): Promise<number> {
  const invoice = defineJob({
    ...emptyJob,
    name: 'invoice',
    run: async (job) =>
      job.complete({ file: await job.writeFile('a.txt', 'paid', { contentType: 'text/plain' }) }),
  });
  await using local = await startLocal({ jobs: [invoice] });
  await local.jobs.submit(invoice, { key: 'inv-1', input: null });
  await local.runUntilIdle();
  const job = await local.jobs.get(invoice, 'inv-1');
  const url = job?.status === 'succeeded' ? await job.file?.url() : undefined;
  return Date.parse(new URL(url ?? '').searchParams.get('expires') ?? '') - local.clock.now();
}

async function observeDescending(): Promise<boolean> {
  const item = v.object({ order: v.string(), line: v.string() });
  const lines = defineTable({ name: 'lines', item, partitionKey: 'order', sortKey: 'line' });
  const orders = defineQueue({ ...emptyQueue, name: 'orders', uses: [lines] });
  await using local = await startLocal({ queues: [orders] });
  await local.tables.commit(['a', 'b'].map((line) => ({ put: lines, item: { order: 'o', line } })));
  const [first] = await local.tables.query(lines, { order: 'o' }).toArray();
  return first?.line === 'b';
}
