// Each client is imported at its first use. These tests make that import fail in a real process.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { startStubEndpoint } from './support/stub-endpoint.ts';

const queue = 'arn:aws:sqs:us-east-1:123456789012:orders';
const topic = 'arn:aws:sns:us-east-1:123456789012:events';
const bus = 'arn:aws:events:us-east-1:123456789012:event-bus/events';

/** Makes the call while the process has no free file descriptor, prints the result, and makes the call again. */
const createScript = (call: string) => `
  import { closeSync, openSync } from 'node:fs';
  import { exponentialBackoff, onAws } from 'lanekeeper/aws';

  const backend = onAws({ targets: ${JSON.stringify({ queue, topic, bus })}, bucket: 'results' });
  const backoff = exponentialBackoff({ minDelay: 2_000, maxDelay: 60_000 });
  const send = (target) => backend.sender.send(target, [{ id: 'a', groupId: 'a', body: '{"source":"s","type":"t"}' }]);
  const delay = (visibility) => visibility.changeVisibility('${queue}', [{ receiptHandle: 'a', timeout: 1_000 }]);
  const call = () => ${call}.catch((error) => error);

  const files = [];
  try {
    for (;;) files.push(openSync('/dev/null'));
  } catch {}
  const first = await call();
  for (const file of files) closeSync(file);
  console.log(first);
  await call();`;

it.each([
  ['sends to a queue', "send('queue')", false],
  ['publishes to a topic', "send('topic')", false],
  ['publishes to an event bus', "send('bus')", false],
  ['sets a delay', 'delay(backend.visibility)', false],
  ['sets the delay of exponentialBackoff', "delay(backoff['~findVisibility']({}))", false],
  ['reaches S3', "backend.bucket.head('a')", false],
  ['reaches lanekeeper dev', "backend.bucket.head('a')", true],
])('a process %s after its first import of the client has failed', async (_, call, isDev) => {
  await using endpoint = await startStubEndpoint(() => ({ status: 400, body: '{}' }));
  const env = {
    [isDev ? 'LANEKEEPER_DEV' : 'AWS_ENDPOINT_URL']: endpoint.url,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  };
  const node = [process.execPath, '--conditions=lanekeeper-source', '--input-type=module'];
  const args = ['-c', 'ulimit -n 256 && exec "$@"', 'sh', ...node, '--eval', createScript(call)];

  const { stdout } = await promisify(execFile)('/bin/sh', args, { env });

  expect(stdout).toMatch(/too many open files/);
  expect(endpoint.requests).not.toEqual([]);
});
