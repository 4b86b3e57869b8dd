import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { on } from 'node:events';
import { DynamoDBClient, PutItemCommand, UpdateItemCommand } from '@aws-sdk/client-dynamodb';
import { SendMessageBatchCommand, SQSClient } from '@aws-sdk/client-sqs';
import { createJobs, defineConsumer, defineJob, type JobRequest, type Observer } from 'lanekeeper';
import { createHandler, onAws } from 'lanekeeper/aws';
import * as v from 'valibot';
import type { QueueAddress } from '../../lib/aws/sqs/queues.ts';
import { timerHandler } from '../../lib/jobs/outbox/timer-handler.ts';
import { planDelayQueue, planQueue } from '../../lib/plan/topology.ts';
import { findFreePort } from '../../scripts/emulators/ports.ts';
import { createResources } from '../../test/aws/support/emulator-tools.ts';
import { startBullMq } from '../peers/bullmq.ts';
import type { DelayedAws } from './delayed-aws.ts';
import type { Stage, Timeline } from './timeline.ts';
import type { Writes } from './writes.ts';

export interface Contestant {
  submit(key: string): Promise<unknown>;
  readonly lastStage: Stage;
  stop?(): Promise<unknown>;
}

export interface Lanekeeper extends Contestant {
  /** The input is the job's group. */
  submitMany(requests: readonly JobRequest<string | null>[]): Promise<unknown>;
}

export async function startLanekeeper(
  aws: DelayedAws,
  { hasGroups }: { readonly hasGroups: boolean },
): Promise<Lanekeeper> {
  const { timeline } = aws;
  const { tables, bucket, targets, jobsTable, jobQueue, events, wakeUps } = await createStack(aws);
  const ping = defineJob({
    name: 'ping',
    input: v.nullable(v.string()),
    ...(hasGroups && { group: String }),
    async run({ key }) {
      timeline.end('claim', key);
    },
  });
  const observe: Observer = (event) => {
    if ('failure' in event || event.kind === 'early-send-failed') console.error(event);
  };
  const backend = onAws({ tables, bucket, targets, jobs: { ping: 'defaults' }, observe });
  const consumer = createHandler(
    defineConsumer({
      name: 'listener',
      events: ping,
      async handle({ job }) {
        timeline.end('consume', job.key);
      },
    }),
    backend,
  );
  aws.mapQueue(jobQueue, createHandler(ping, backend));
  aws.mapQueue(events, consumer, targets['events']);
  aws.mapQueue(wakeUps, timerHandler(backend));
  aws.startRelay(jobsTable, backend);

  const jobs = createJobs(onAws({ tables, bucket, targets, observe }));
  return {
    submit: (key) => jobs.submit(ping, { key, input: hasGroups ? key : null }),
    submitMany: (requests) => jobs.submitMany(ping, requests),
    lastStage: 'consume',
  };
}

/** Uses only the SDK. With `writes`, the caller first saves a row and the handler first claims it. */
export async function startPlainSqs(aws: DelayedAws, writes?: Writes): Promise<Contestant> {
  const { jobsTable: TableName, jobQueue } = await createStack(aws);
  const [dynamo, sqs] = [new DynamoDBClient({}), new SQSClient({})];
  const toRowKey = (key: string) => ({ pk: { S: key }, sk: { S: 'job' } });
  async function handle(key: string): Promise<void> {
    if (writes)
      await dynamo.send(new UpdateItemCommand({ ...writes.claim, TableName, Key: toRowKey(key) }));
    aws.timeline.end('claim', key);
  }
  aws.mapQueue(jobQueue, ({ Records }) => Promise.all(Records.map(({ body }) => handle(body))));
  return {
    async submit(key) {
      if (writes) {
        const Item = { ...writes.submit.Item, ...toRowKey(key) };
        await dynamo.send(new PutItemCommand({ ...writes.submit, TableName, Item }));
      }
      const entry = { Id: '0', MessageBody: key, MessageGroupId: key, MessageDeduplicationId: key };
      await sqs.send(new SendMessageBatchCommand({ QueueUrl: jobQueue.url, Entries: [entry] }));
    },
    lastStage: 'claim',
  };
}

async function createStack({ endpoint }: DelayedAws) {
  const { tables, bucket, queues, targets } = await createResources({
    endpoint,
    prefix: `bench-${randomUUID().slice(0, 13)}`,
    tables: [],
    queues: [
      planQueue({ kind: 'job', name: 'ping' }),
      planQueue({ kind: 'consumer', name: 'listener' }),
      planDelayQueue('timer'),
    ],
    topics: ['events'],
  });
  const jobQueue = queues['job-ping.fifo'] as QueueAddress;
  return {
    tables,
    bucket,
    targets: { ...targets, 'dead-letters': jobQueue.deadLetters } as typeof targets,
    jobsTable: tables['jobs'] as string,
    jobQueue,
    wakeUps: queues['wake-ups'] as QueueAddress,
    events: queues['listener.fifo'] as QueueAddress,
  };
}

/** The server keeps its data in memory only, and its requests get no added delay. */
export async function startBullMqOnValkey(timeline: Timeline, valkey: string): Promise<Contestant> {
  const port = await findFreePort();
  const server = spawn(valkey, ['--bind', '127.0.0.1', '--port', String(port), '--save', '']);
  process.once('exit', () => server.kill());
  for await (const [output] of on(server.stdout, 'data', { signal: AbortSignal.timeout(10_000) }))
    if (String(output).includes('Ready to accept')) break;

  const { submit, stop } = await startBullMq(port, {
    onStart: (key) => timeline.end('claim', key),
    onCompleted: (key) => timeline.end('consume', key),
  });
  return { submit, lastStage: 'consume', stop: () => stop().finally(() => server.kill()) };
}
