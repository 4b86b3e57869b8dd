import {
  PurgeQueueCommand,
  SendMessageBatchCommand,
  SendMessageCommand,
} from '@aws-sdk/client-sqs';
import * as v from 'valibot';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { encode, readVersion } from '../../../lib/aws/dev-client/encoding.ts';
import { onAws } from '../../../lib/aws/index.ts';
import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import { addDuration, minutes } from '../../../lib/core/time.ts';
import { createJobs, createTables, defineJob, defineTable } from '../../../lib/index.ts';
import { planQueue } from '../../../lib/plan/topology.ts';
import { drainQueue } from '../../local/queues.ts';
import { createSqsClient, openBackend, serveServices } from './services.ts';

const served = await serveServices();
const { services, backend } = served;
const { resources } = await served.deploy({
  tables: ['own'],
  queues: [
    planQueue({ kind: 'queue', name: 'orders' }),
    planQueue({ kind: 'queue', name: 'mails', fifo: false }),
  ],
});
afterAll(() => served[Symbol.asyncDispose]());

const key = { pk: 'a', sk: 'a' };

describe('onAws() with LANEKEEPER_DEV', () => {
  it.each([
    ['https://dev.example.com/secret/', 'https://dev.example.com'],
    ['http://127.0.0.1.example.com:80/secret/', 'http://127.0.0.1.example.com'],
    ['http://127.0.0.1:1@example.com/secret/', 'http://example.com'],
    ['true', 'no URL'],
  ])('refuses %s, and does not show its token', (url, shown) => {
    expect(() => openBackend(url)).toThrow(new RegExp(`^LANEKEEPER_DEV must .* got ${shown}$`));
  });

  it('refuses to run on Lambda', () => {
    expect(() => openBackend(services.url, { AWS_LAMBDA_FUNCTION_NAME: 'api' })).toThrow(
      /LANEKEEPER_DEV is set on Lambda/,
    );
  });

  it.each(['store', 'bucket', 'sender'] as const)(
    'does not use the %s on AWS if the variable is set too late',
    (part) => {
      const tooEarly = onAws({ tables: { jobs: 'real' }, bucket: 'real', targets: {} });

      vi.stubEnv('LANEKEEPER_DEV', services.url);
      onTestFinished(() => void vi.unstubAllEnvs());

      expect(() => tooEarly[part]).toThrow(/^LANEKEEPER_DEV was set after onAws\(\) was called/);
    },
  );

  it('says that dev has stopped, instead of using the tables on AWS', async () => {
    const stopping = await serveServices();
    const jobs = createJobs(
      openBackend(stopping.services.url, { LANEKEEPER_TABLES: '{"jobs":"a"}' }),
    );
    const job = defineJob({ name: 'greet', input: v.null(), run: async () => {} });
    await jobs.submit(job, { key: 'first', input: null });

    await stopping[Symbol.asyncDispose]();

    await expect(jobs.submit(job, { key: 'second', input: null })).rejects.toThrow(
      /^lanekeeper dev doesn't answer at 127\.0\.0\.1:\d+\. Start it with/,
    );
  });

  it('gives createTables the rows of dev', async () => {
    const item = v.object({ pk: v.string(), sk: v.string() });
    const own = defineTable({ name: 'own', item, partitionKey: 'pk', sortKey: 'sk' });
    const row = { pk: 'ada', sk: 'a' };
    await services.store.commit([{ kind: 'put', table: 'own', key: row, fields: {}, when: [] }]);

    const tables = createTables(openBackend(services.url));

    expect(await tables.get(own, row)).toEqual(row);
    expect(await tables.query(own, { pk: 'ada' }).toArray()).toEqual([row]);
    expect(await tables.scan(own).toArray()).toContainEqual(row);
  });

  it('reads a partition of several pages', async () => {
    const keys = Array.from({ length: 250 }, (_, i) => ({ pk: 'long', sk: String(1_000 + i) }));
    for (const key of keys)
      await services.store.commit([{ kind: 'put', table: 'own', key, fields: {}, when: [] }]);

    expect(await Array.fromAsync(backend.store.query('own', { pk: 'long' }))).toEqual(keys);
  });
});

describe('the server of lanekeeper dev', () => {
  async function call(headers: Record<string, string>, path = 'store/read') {
    const response = await fetch(`${services.url}${path}`, {
      method: 'POST',
      headers: { 'lanekeeper-version': readVersion(), ...headers },
      body: `${encode(['own', key])}\n`,
    });
    return `${response.status} ${await response.text()}`;
  }

  it('refuses a web page, even one with the token', async () => {
    expect(await call({})).toMatch(/^200 /);
    expect(await call({ origin: new URL(services.url).origin })).toMatch(/^403 .*from a browser/);
  });

  it('refuses another version, and names both', async () => {
    expect(await call({ 'lanekeeper-version': '0.0.1' })).toContain(
      `403 this process has lanekeeper 0.0.1, but lanekeeper dev has ${readVersion()}`,
    );
  });

  it('refuses a wrong token', async () => {
    const { store } = openBackend(services.url.replace('token', 'guess'));

    await expect(store.read('own', key)).rejects.toThrow(
      /^the dev server refused the token in LANEKEEPER_DEV/,
    );
  });

  it.each(['store/rawRows', 'store/constructor'])('has no method %s', async (path) => {
    expect(await call({}, path)).toMatch(/^404 /);
  });
});

describe('the URL of a file', async () => {
  const objectKey = 'results/a b/100% ü?.html';
  async function* content() {
    yield new TextEncoder().encode('<p>paid</p>');
  }
  const contentDisposition = "inline; filename*=UTF-8''%C3%BC.html";
  const metadata = { contentType: 'text/html', contentDisposition, uploadId: 'A' };
  await backend.bucket.create(objectKey, content(), metadata);
  const url = await backend.bucket.url(objectKey, minutes(1));

  it('downloads it without the token, and lets no script of it run', async () => {
    const response = await fetch(url);

    expect(await response.text()).toBe('<p>paid</p>');
    expect(response.headers.get('content-type')).toBe('text/html');
    expect(response.headers.get('content-security-policy')).toBe('sandbox');
    expect(url).not.toContain('token');
  });

  it('gives the download its name', async () => {
    const { headers } = await fetch(url);

    expect(headers.get('content-disposition')).toBe(contentDisposition);
  });

  it('works for no other file, and not after its time', async () => {
    const other = await fetch(url.replace('.html', '.txt'));
    using _now = vi
      .spyOn(systemClock, 'now')
      .mockReturnValue(addDuration(systemClock.now(), minutes(2)));
    const late = await fetch(url);

    expect([other.status, late.status]).toEqual([403, 403]);
    expect(await late.text()).toContain('expired');
  });
});

describe('a producer with the AWS SDK', () => {
  const sqs = createSqsClient();
  const { url: QueueUrl = '', arn = '' } = resources.queues['orders.fifo'] ?? {};
  const message = { QueueUrl, MessageBody: 'ü', MessageGroupId: 'A', MessageDeduplicationId: '1' };

  it('sends a message with attributes to a FIFO queue, which drops a duplicate', async () => {
    const MessageAttributes = { trace: { DataType: 'String', StringValue: 'abc' } };

    const first = await sqs.send(new SendMessageCommand({ ...message, MessageAttributes }));
    const second = await sqs.send(new SendMessageCommand(message));

    expect(second.MessageId).toBe(first.MessageId);
    expect(drainQueue(services.findQueue(arn))).toEqual([
      { body: 'ü', group: 'A', attributes: { trace: 'abc' } },
    ]);
  });

  it('sends a batch to a standard queue, and learns which entry is invalid', async () => {
    const { url, arn = '' } = resources.queues['mails'] ?? {};
    const Entries = [
      { Id: 'now', MessageBody: 'a' },
      { Id: 'empty', MessageBody: '' },
      { Id: 'later', MessageBody: 'b', DelaySeconds: 900 },
    ];

    const result = await sqs.send(new SendMessageBatchCommand({ QueueUrl: url, Entries }));

    expect(result).toMatchObject({
      Successful: [{ Id: 'now' }, { Id: 'later' }],
      Failed: [{ Id: 'empty', SenderFault: true, Code: 'InvalidParameterValue' }],
    });
    expect(drainQueue(services.findQueue(arn))).toMatchObject([{ body: 'a' }]);
  });

  it.each([
    [{ MessageGroupId: undefined }, 'MissingParameter', /needs a MessageGroupId/],
    [
      { QueueUrl: QueueUrl.replace('orders', 'odrers') },
      'QueueDoesNotExist',
      /one of: orders\.fifo/,
    ],
    [{ QueueUrl: QueueUrl.replace('token', 'guess') }, 'AccessDenied', /Use the whole URL/],
  ])('is refused with %j', async (change, name, text) => {
    await expect(sqs.send(new SendMessageCommand({ ...message, ...change }))).rejects.toMatchObject(
      {
        name,
        message: expect.stringMatching(text),
      },
    );
  });

  it('is told that other requests need an emulator', async () => {
    await expect(sqs.send(new PurgeQueueCommand({ QueueUrl }))).rejects.toThrow(
      /got AmazonSQS\.PurgeQueue\. .* --endpoint/,
    );
  });
});
