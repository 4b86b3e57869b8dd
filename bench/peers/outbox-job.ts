import { randomUUID } from 'node:crypto';
import { processPartialResponse, SqsFifoPartialProcessorAsync } from '@aws-lambda-powertools/batch';
import { IdempotencyConfig, makeIdempotent } from '@aws-lambda-powertools/idempotency';
import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb';
import {
  DynamoDBClient,
  TransactionCanceledException,
  type TransactWriteItem,
  TransactWriteItemsCommand,
} from '@aws-sdk/client-dynamodb';
import { PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import type { Context, SQSBatchResponse, SQSEvent, SQSRecord } from 'aws-lambda';

/** The body of a job's command. */
export interface Job {
  readonly id: string;
  readonly name: string;
}

/** The content of the result file, and the data of the job's event. */
export interface JobOutput {
  readonly text: string;
  readonly data: Readonly<Record<string, string>>;
}

export interface OutboxJobSettings {
  /** Holds both job rows and outbox rows. The relay reads its stream. */
  readonly table: string;
  /** Powertools' own table, with the key `id`. */
  readonly idempotencyTable: string;
  readonly bucket: string;
  work(job: Job): Promise<JobOutput>;
  /**
   * Protects against a worker that continues after it has lost its job: each run writes its own file, and a job can complete
   * only once.
   */
  readonly isGuarded: boolean;
}

const dynamo = new DynamoDBClient({});
const s3 = new S3Client({});

/** Creates the job and its command in one transaction. A second call for the same job changes nothing. */
export async function submit({ table }: OutboxJobSettings, job: Job): Promise<void> {
  const row = { pk: { S: job.id }, sk: { S: 'job' }, name: { S: job.name } };
  const Item = { ...row, status: { S: 'queued' } };
  const put = { TableName: table, Item, ConditionExpression: 'attribute_not_exists(pk)' };
  await commitOnce([
    { Put: put },
    { Put: { TableName: table, Item: buildOutboxRow(job.id, 'command', job) } },
  ]);
}

/**
 * Creates the worker. It follows Powertools' docs on FIFO batches and idempotency, and AWS's guide to the transactional
 * outbox.
 *
 * @see https://docs.aws.amazon.com/powertools/typescript/latest/features/batch/
 * @see https://docs.aws.amazon.com/powertools/typescript/latest/features/idempotency/
 * @see https://docs.aws.amazon.com/prescriptive-guidance/latest/cloud-design-patterns/transactional-outbox.html
 */
export function outboxJobHandler(settings: OutboxJobSettings) {
  const { idempotencyTable: tableName, bucket: Bucket, work, isGuarded } = settings;
  const persistenceStore = new DynamoDBPersistenceLayer({ tableName, awsSdkV3Client: dynamo });
  // SQS can redeliver a message for up to 14 days.
  const config = new IdempotencyConfig({
    eventKeyJmesPath: 'id',
    expiresAfterSeconds: 14 * 24 * 3_600,
  });
  const run = makeIdempotent(
    async (job: Job): Promise<void> => {
      const { text, data } = await work(job);
      const Key = isGuarded ? `results/${job.id}/${randomUUID()}` : `results/${job.id}`;
      await s3.send(new PutObjectCommand({ Bucket, Key, Body: text, ContentType: 'text/plain' }));
      await completeJob(settings, job, { result: Key, ...data });
    },
    { persistenceStore, config },
  );
  const handle = ({ body }: SQSRecord): Promise<void> => run(JSON.parse(body));
  const processor = new SqsFifoPartialProcessorAsync();
  return (event: SQSEvent, context: Context): Promise<SQSBatchResponse> => {
    config.registerLambdaContext(context);
    return processPartialResponse(event, handle, processor, { context });
  };
}

/** Completes the job and stores its event in one transaction. */
async function completeJob(
  { table, isGuarded }: OutboxJobSettings,
  job: Job,
  data: Readonly<Record<string, string>>,
): Promise<void> {
  const update = {
    TableName: table,
    Key: { pk: { S: job.id }, sk: { S: 'job' } },
    UpdateExpression: 'SET #status = :done, #result = :result',
    ExpressionAttributeNames: { '#status': 'status', '#result': 'result' },
    ExpressionAttributeValues: { ':done': { S: 'done' }, ':result': { S: data['result'] ?? '' } },
    ...(isGuarded ? { ConditionExpression: '#status <> :done' } : {}),
  };
  const event = {
    TableName: table,
    Item: buildOutboxRow(job.id, 'event', { id: job.id, ...data }),
  };
  await commitOnce([{ Update: update }, { Put: event }]);
}

/** DynamoDB's TTL deletes the row after a day. */
function buildOutboxRow(jobId: string, kind: 'command' | 'event', body: object) {
  return {
    pk: { S: jobId },
    sk: { S: `outbox#${kind}` },
    body: { S: JSON.stringify(body) },
    ttl: { N: String(Math.floor(Date.now() / 1_000) + 24 * 3_600) },
  };
}

/** Commits a transaction. A failed condition is ignored, because it means that an earlier run has committed it. */
async function commitOnce(TransactItems: TransactWriteItem[]): Promise<void> {
  try {
    await dynamo.send(new TransactWriteItemsCommand({ TransactItems }));
  } catch (error) {
    if (!(error instanceof TransactionCanceledException)) throw error;
    const { CancellationReasons: reasons = [] } = error;
    if (!reasons.some(({ Code }) => Code === 'ConditionalCheckFailed')) throw error;
  }
}
