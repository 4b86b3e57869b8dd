import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Certificate } from './certificate.ts';

/** A row in DynamoDB's JSON format. */
type Item = Readonly<Record<string, object>>;

interface AwsRequest {
  /** The name of a DynamoDB or SQS operation, such as `PutItem`. It is empty for a request to S3. */
  readonly operation: string;
  readonly body: string;
}

export interface FakeAws extends Disposable {
  readonly endpoint: string;
  /** The requests that have arrived so far. */
  readonly requests: readonly AwsRequest[];
}

/** The fields that a claim changes in a job's row. */
const claimFields: Item = {
  status: { S: 'running' },
  generation: { N: '1' },
  version: { N: '2' },
  leaseUntil: { N: String(Date.UTC(2100, 0)) },
};

/**
 * Starts a fake of DynamoDB, SQS and S3 that reports success immediately, so that only the caller's time is measured.
 *
 * It keeps the first row that is put under each key, and responds to an update with that row as a running job.
 */
export async function startFakeAws({ key, cert }: Certificate): Promise<FakeAws> {
  const requests: AwsRequest[] = [];
  const rows = new Map<string, Item>();
  const server = createServer({ key, cert }, async (request, response) => {
    // Reading fails if the caller's process ends in the middle of its request.
    const body = await text(request).catch(() => undefined);
    if (body === undefined) return;
    // Only requests to DynamoDB and SQS have a target. A response of S3 needs nothing but an ETag.
    const [, operation = ''] = String(request.headers['x-amz-target']).split('.');
    requests.push({ operation, body });
    response.setHeader('etag', '"0"');
    response.end(operation === '' ? '' : JSON.stringify(handleRequest({ operation, body }, rows)));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    endpoint: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    [Symbol.dispose]: () => void server.close(),
  };
}

function handleRequest({ operation, body }: AwsRequest, rows: Map<string, Item>): object {
  const input = JSON.parse(body);
  // The libraries that we compare with have no attribute `pk`. They never read their rows, so they can share one.
  const rowKey = (input.Key ?? input.Item)?.pk?.S ?? '';
  const row = rows.get(rowKey);
  switch (operation) {
    case 'PutItem':
      rows.set(rowKey, row ?? input.Item);
      return {};
    case 'GetItem':
      return { Item: row };
    case 'UpdateItem': {
      if (row === undefined) return {};
      // We keep the claim, because a worker reads its row during a long attempt, to check that it still owns the job.
      const attemptId = findAttemptId(body);
      if (attemptId) rows.set(rowKey, { ...row, ...claimFields, attemptId });
      return { Attributes: rows.get(rowKey) };
    }
    case 'GetQueueUrl':
      return { QueueUrl: `https://sqs.eu-west-1.amazonaws.com/1/${input.QueueName}` };
    case 'GetQueueAttributes':
      return { Attributes: { MessageRetentionPeriod: '1209600' } };
    case 'ChangeMessageVisibilityBatch':
      return { Successful: input.Entries };
    default:
      return {};
  }
}

/** Finds the attempt id that an update sets. A worker recognizes its own claim by it. */
function findAttemptId(body: string): object | undefined {
  const update = JSON.parse(body);
  for (const [, name, value] of update.UpdateExpression.matchAll(/(#\w+) = (:\w+)/g))
    if (update.ExpressionAttributeNames[name] === 'attemptId')
      return update.ExpressionAttributeValues[value];
  return undefined;
}
