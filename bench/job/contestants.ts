import { randomUUID } from 'node:crypto';
import { DynamoDBClient, GetItemCommand } from '@aws-sdk/client-dynamodb';
import { GetObjectCommand, S3Client } from '@aws-sdk/client-s3';
import type { Context, DynamoDBRecord, DynamoDBStreamEvent } from 'aws-lambda';
import { createJobs, defineJob } from 'lanekeeper';
import { createHandler, onAws } from 'lanekeeper/aws';
import * as v from 'valibot';
import { relayHandler } from '../../lib/outbox/relay.ts';
import { type OutboxJobSettings, outboxJobHandler, submit } from '../peers/outbox-job.ts';
import { isNewOutboxRow, outboxRelay } from '../peers/outbox-relay.ts';
import type { BatchHandler } from '../peers/work.ts';
import { needsRelay } from '../relay-filter.ts';
import type { Environment } from './environment.ts';

/** One implementation of the benchmark's job. */
export interface Contestant {
  /** Submitting the same name again changes nothing. */
  submit(name: string): Promise<void>;
  /** Handles the command queue. */
  readonly worker: BatchHandler;
  /** Handles the table's stream, and publishes commands and events. */
  readonly relay: (event: DynamoDBStreamEvent, context: Context) => Promise<unknown>;
  /** The filter of the relay's event source mapping. */
  isForRelay(record: DynamoDBRecord): boolean;
  /** Reads the file that the job's row points to. Returns undefined until the job has completed. */
  readResult(name: string): Promise<string | undefined>;
  /** Returns the id of the run that published an event. */
  parseRunId(eventBody: string): string;
}

export const contestants = {
  lanekeeper: createWithLanekeeper,
  'by hand': (environment) => createByHand(environment, false),
  'by hand, with guards': (environment) => createByHand(environment, true),
} as const satisfies Readonly<Record<string, (environment: Environment) => Contestant>>;

export type ContestantName = keyof typeof contestants;

const reportJob = defineJob({
  name: 'report',
  input: v.object({ name: v.string() }),
  async run(job) {
    const { text, data } = createReport(job.input.name);
    const result = await job.writeFile('report.txt', text, { contentType: 'text/plain' });
    return job.complete({ file: result, output: data });
  },
});

function createWithLanekeeper(environment: Environment): Contestant {
  const { tables, bucket, commandQueue, eventQueue } = environment;
  const targets = {
    ...environment.targets,
    events: eventQueue.url,
    'dead-letters': commandQueue.deadLetters ?? '',
  };
  const backend = onAws({
    tables,
    bucket,
    targets,
    jobs: { report: 'defaults' },
    observe: () => {},
  });
  // Both contestants leave their commands to the relay. bench/latency measures early sends.
  const jobs = createJobs(onAws({ tables, bucket, targets: {}, observe: () => {} }));
  return {
    async submit(name) {
      await jobs.submit(reportJob, { key: name, input: { name } });
    },
    worker: createHandler(reportJob, backend),
    relay: relayHandler(backend),
    isForRelay: needsRelay,
    async readResult(name) {
      const job = await jobs.get(reportJob, name);
      const url = job?.status === 'succeeded' ? await job.file?.url() : undefined;
      return url && (await fetch(url)).text();
    },
    parseRunId: (eventBody) => JSON.parse(eventBody).data.run,
  };
}

/** Implements the job with Powertools and a hand-written outbox. */
function createByHand(environment: Environment, isGuarded: boolean): Contestant {
  const { jobsTable: table, idempotencyTable, bucket, commandQueue, eventQueue } = environment;
  const settings: OutboxJobSettings = {
    table,
    idempotencyTable,
    bucket,
    isGuarded,
    work: async ({ name }) => createReport(name),
  };
  return {
    submit: (name) => submit(settings, { id: name, name }),
    worker: outboxJobHandler(settings),
    relay: outboxRelay({ queues: { command: commandQueue.url, event: eventQueue.url } }),
    isForRelay: isNewOutboxRow,
    async readResult(name) {
      const Key = { pk: { S: name }, sk: { S: 'job' } };
      const getRow = new GetItemCommand({ TableName: table, Key, ConsistentRead: true });
      const { Item } = await new DynamoDBClient({}).send(getRow);
      if (Item?.['result']?.S === undefined) return undefined;
      const getFile = new GetObjectCommand({ Bucket: bucket, Key: Item['result'].S });
      return (await new S3Client({}).send(getFile)).Body?.transformToString();
    },
    parseRunId: (eventBody) => JSON.parse(eventBody).run,
  };
}

/** Creates 1 KB of text and the event's data. Both carry the id of this run, so a mismatch can be detected. */
function createReport(name: string) {
  const runId = randomUUID();
  return { text: `${runId} ${name}\n`.padEnd(1_024, '.'), data: { run: runId } };
}
