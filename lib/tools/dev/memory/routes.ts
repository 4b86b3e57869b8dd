/*
 * The HTTP routes through which other processes use the tables, queues and bucket that `lanekeeper dev` keeps in
 * memory. The first route serves lanekeeper's own client (`onAws()`), the second accepts SQS messages from an AWS SDK,
 * and the third serves downloads of files.
 *
 * `token` is the server's secret, which a client must have in its URL. Download links have a signature instead.
 */

import type { HttpBindings } from '@hono/node-server';
import { Hono } from 'hono';
import {
  decode,
  encodeAnswer,
  readVersion,
  versionHeader,
} from '../../../aws/dev-client/encoding.ts';
import { isEqualInConstantTime } from '../../constant-time.ts';
import type { Source } from '../../operations/source.ts';
import { createCalls } from './calls.ts';
import type { MemoryServices } from './memory-services.ts';
import { answerSqsRequest } from './sqs-api.ts';

export function createServiceRoutes(
  services: MemoryServices,
  token: string,
  getSource: () => Source,
): Hono<{ Bindings: HttpBindings }> {
  const calls = createCalls(services, getSource);
  const version = readVersion();
  const app = new Hono<{ Bindings: HttpBindings }>();

  // This route matches a path such as `/TOKEN/store/read`. The braces limit `:service` to the names in `calls`.
  app.post(`/:token/:service{(?:${Object.keys(calls).join('|')})}/:method`, async (c) => {
    const { service = '', method = '', token: theirToken = '' } = c.req.param();
    c.header(versionHeader, version);
    const refusal = findRefusal(
      c.req.raw.headers,
      isEqualInConstantTime(theirToken, token),
      version,
    );
    if (refusal !== undefined) return c.text(refusal, 403);
    const methods = calls[service] ?? {};
    const call = Object.hasOwn(methods, method) ? methods[method] : undefined;
    if (call === undefined) return c.text(`lanekeeper dev has no method ${service}/${method}`, 404);

    // The body's first line holds the method's encoded arguments. Any bytes after that line are a file to upload.
    const body = Buffer.from(await c.req.arrayBuffer());
    const endOfLine = body.indexOf('\n');
    const request = { content: body.subarray(endOfLine + 1), signal: c.req.raw.signal };
    const args = body.toString('utf8', 0, endOfLine);
    return c.text(await encodeAnswer(() => call(decode<never>(args), request)));
  });
  // An AWS SDK sends every SQS request to the root path. The body has the queue's URL, which contains the token.
  app.post('/', (c) => answerSqsRequest(services, token, c.req.raw));
  app.get('/files/:key{.+}', (c) => services.bucket.download(c.req.param('key'), c.req.query()));
  return app;
}

/** Returns the reason for refusing a call from lanekeeper's own client, or `undefined` if the call is allowed. */
function findRefusal(headers: Headers, hasToken: boolean, version: string): string | undefined {
  // Browsers send an `Origin` header with every POST, so this blocks websites, even if they have learnt the token.
  if (headers.has('origin'))
    return 'lanekeeper dev refuses calls from a browser. Call it from your server code instead';
  if (!hasToken)
    return 'the dev server refused the token in LANEKEEPER_DEV. Load .lanekeeper/dev.env again, from the folder in which that server is running';
  const theirVersion = headers.get(versionHeader);
  if (theirVersion === version) return undefined;
  return `this process has lanekeeper ${theirVersion ?? 'of an unknown version'}, but lanekeeper dev has ${version}. Install the same version for both, and restart them`;
}
