import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Certificate } from './certificate.ts';

/** A row in DynamoDB's JSON format. */
type Item = Readonly<Record<string, object>>;

export interface FakeAws extends Disposable {
  readonly endpoint: string;
  countRequests(): number;
}

/** The fields that a claim changes in a job's row. */
const claimFields: Item = {
  status: { S: 'running' },
  generation: { N: '1' },
  version: { N: '2' },
  leaseUntil: { N: String(Date.UTC(2100, 0)) },
};

/**
 * Starts a fake of DynamoDB and S3 that reports success at once, so that only the caller's time is measured.
 *
 * It keeps the first row that is put, and responds to every update with that row as a running job.
 */
export async function startFakeAws({ key, cert }: Certificate): Promise<FakeAws> {
  let requestCount = 0;
  let row: Item | undefined;
  const server = createServer({ key, cert }, async (request, response) => {
    requestCount += 1;
    const body = await text(request);
    // Only requests to DynamoDB have a target. A response of S3 needs nothing but an ETag.
    const target = String(request.headers['x-amz-target'] ?? '');
    if (target.endsWith('PutItem')) row ??= JSON.parse(body).Item;
    response.setHeader('etag', '"0"');
    response.end(target === '' ? '' : JSON.stringify(buildDynamoResponse(target, body, row)));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    endpoint: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    countRequests: () => requestCount,
    [Symbol.dispose]: () => void server.close(),
  };
}

function buildDynamoResponse(target: string, body: string, row: Item | undefined): object {
  if (target.endsWith('GetItem')) return { Item: row };
  if (!target.endsWith('UpdateItem')) return {};
  return { Attributes: { ...row, ...claimFields, attemptId: findAttemptId(body) } };
}

/** Finds the attempt id that an update sets. A worker recognizes its own claim by it. */
function findAttemptId(body: string): object | undefined {
  const update = JSON.parse(body);
  for (const [, name, value] of update.UpdateExpression.matchAll(/(#\w+) = (:\w+)/g))
    if (update.ExpressionAttributeNames[name] === 'attemptId')
      return update.ExpressionAttributeValues[value];
  return undefined;
}
