import { randomUUID } from 'node:crypto';
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import type { Context } from 'aws-lambda';
import { seconds } from 'lanekeeper';
import { createResources, type Resources } from '../../lib/aws/emulator/create-resources.ts';
import { buildFunctionLimits } from '../../lib/plan/queue-access.ts';
import { planQueue, planWakeUpQueue } from '../../lib/plan/topology.ts';

const functionTimeout = seconds(8);
const visibilityTimeout = seconds(16);

type Queue = Resources['queues'][string];

/** The resources of one contestant. This is plain JSON, so it can be passed to another process. */
export interface Environment extends Resources {
  readonly endpoint: string;
  readonly jobsTable: string;
  /** Only Powertools uses this table. */
  readonly idempotencyTable: string;
  readonly commandQueue: Queue;
  readonly eventQueue: Queue;
}

/** Creates tables, a bucket and queues with unique names on the emulator. */
export async function createEnvironment(): Promise<Environment> {
  const prefix = `bench-${randomUUID().slice(0, 13)}`;
  const endpoint = process.env['AWS_ENDPOINT_URL'] ?? '';
  const limits = { ...buildFunctionLimits(visibilityTimeout), visibility: visibilityTimeout };
  const queues = [
    { ...planQueue({ kind: 'job', name: 'report' }), limits },
    { ...planQueue({ kind: 'queue', name: 'events' }), limits },
    planWakeUpQueue(),
  ];
  const resources = await createResources({ endpoint, prefix, tables: [], queues, topics: [] });
  const jobsTable = resources.tables['jobs'] as string;
  const commandQueue = resources.queues['commands-report.fifo'] as Queue;
  const eventQueue = resources.queues['events.fifo'] as Queue;

  const dynamo = new DynamoDBClient({});
  const idempotencyTable = `${prefix}-idempotency`;
  await dynamo.send(
    new CreateTableCommand({
      TableName: idempotencyTable,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    }),
  );
  return { ...resources, endpoint, jobsTable, idempotencyTable, commandQueue, eventQueue };
}

/** Creates the Lambda context of an invocation that starts now. */
export function createContext(): Context {
  const deadline = Date.now() + functionTimeout;
  const getRemainingTimeInMillis = () => Math.max(0, deadline - Date.now());
  return { awsRequestId: `request-${deadline}`, getRemainingTimeInMillis } as Context;
}
