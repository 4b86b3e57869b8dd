import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import type { SQSBatchResponse } from 'aws-lambda';

export interface RuntimeApi extends Disposable {
  readonly host: string;
  getResponse(): SQSBatchResponse | undefined;
}

/** Starts a fake of Lambda's runtime API, to which a function sends the response of its invocation. */
export async function startRuntimeApi(): Promise<RuntimeApi> {
  let batchResponse: SQSBatchResponse | undefined;
  const server = createServer(async (request, response) => {
    // Reading fails if the function's time ends in the middle of its request.
    batchResponse = (await json(request).catch(() => undefined)) as SQSBatchResponse | undefined;
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    getResponse: () => batchResponse,
    [Symbol.dispose]: () => void server.close(),
  };
}
