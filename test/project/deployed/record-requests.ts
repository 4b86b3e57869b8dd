// Node loads this before each function of a burst. While `CALLS_FILE` exists, it appends every HTTP request to that file.
// stacks/record-calls.ts patches the AWS SDK instead, but a bundle for LocalStack has its own copy of the SDK.

import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync, existsSync } from 'node:fs';
import type { ClientRequest } from 'node:http';

/** A line of the file. */
export interface RecordedRequest {
  readonly functionName: string;
  /** The operation of a service that uses JSON, such as `DynamoDB_20120810.GetItem`. */
  readonly target?: string;
  readonly body: string;
}

const { CALLS_FILE: file = '', AWS_LAMBDA_FUNCTION_NAME: functionName } = process.env;

subscribe('http.client.request.created', (message) => {
  if (!existsSync(file)) return;
  const { request } = message as { request: ClientRequest };
  const { end } = request;
  // The SDK passes the whole body to `end`, unless the body is a stream.
  request.end = (...args: unknown[]) => {
    const body = args[0] ? Buffer.from(args[0] as Uint8Array).toString() : '';
    const target = request.getHeader('x-amz-target');
    appendFileSync(file, `${JSON.stringify({ functionName, target, body })}\n`);
    return Reflect.apply(end, request, args);
  };
});
