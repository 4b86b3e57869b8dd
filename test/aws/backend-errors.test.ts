import { expect, it } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { classifyError } from '../../lib/core/failures/classify-error.ts';
import type { Backend } from '../../lib/core/ports/backend.ts';
import { readText } from '../../lib/core/ports/bucket.ts';
import { useFakeCredentials } from './support/credentials.ts';
import { startServer } from './support/stub-endpoint.ts';

useFakeCredentials();

const readRow = ({ store }: Backend) => store.read('orders', { pk: 'a' });
const readObject = ({ bucket }: Backend) => readText(bucket, 'a');

it.each<[string, (backend: Backend) => Promise<unknown>, string | undefined]>([
  ['a missing table', readRow, '{"__type":"ResourceNotFoundException"}'],
  ['a missing bucket', readObject, '<Error><Code>NoSuchBucket</Code></Error>'],
  ['a download that breaks off', readObject, undefined],
])("%s delays work without a limit, even if the user's code wraps it", async (_, send, body) => {
  await using server = await startServer((_request, response) => {
    if (body !== undefined) response.writeHead(400).end(body);
    else response.writeHead(200, { 'content-length': 9 }).write('a', () => response.destroy());
  });
  const backend = onAws({ endpoint: server.url, tables: { orders: 'orders' }, bucket: 'files' });

  const error = await send(backend).catch((cause) => new Error('no order', { cause }));

  expect(classifyError(error)).toMatchObject({ kind: 'outage', failure: { action: 'retry' } });
});
