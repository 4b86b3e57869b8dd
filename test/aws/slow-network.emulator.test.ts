import { buffer } from 'node:stream/consumers';
import * as v from 'valibot';
import { beforeAll, describe, expect, it } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { parseGroupId } from '../../lib/core/ids.ts';
import type { StoreWrite } from '../../lib/core/ports/store.ts';
import { type Backend, createJobs, defineJob } from '../../lib/index.ts';
import { mebibyte, mebibytes } from './support/fixtures.ts';
import { startProxy } from './support/proxy.ts';
import { createTestResources, type TestResources } from './support/resources.ts';
import { startServer } from './support/stub-endpoint.ts';

const mailJob = defineJob({
  name: 'mail',
  input: v.object({ text: v.string() }),
  run: async () => {},
});

const metadata = { contentType: 'application/octet-stream', uploadId: 'test' };
const put = (pk: string): StoreWrite => ({
  kind: 'put',
  table: 'own',
  key: { pk, sk: 'a' },
  when: [],
  fields: {},
});

const runAtOnce = <T>(count: number, run: (index: number) => Promise<T>) =>
  Promise.all(Array.from({ length: count }, (_, index) => run(index)));

/** Returns how many jobs were created. */
async function submitAtOnce(backend: Backend, count: number, text = ''): Promise<number> {
  const jobs = createJobs(backend);
  const results = await runAtOnce(count, (index) =>
    jobs.submit(mailJob, { key: `${index} of ${count}`, input: { text } }),
  );
  return results.filter(({ created }) => created).length;
}

let resources: TestResources;
beforeAll(async () => {
  resources = await createTestResources();
});

describe('more requests than sockets', () => {
  it('create all of 10,000 simultaneous submissions, at 100 ms a request', async () => {
    // An emulator would spend far more time on these writes than the client that we test.
    let writes = 0;
    await using server = await startServer((request, response) => {
      if (request.headers['x-amz-target'] === 'DynamoDB_20120810.PutItem') writes++;
      request.resume();
      setTimeout(() => response.end('{}'), 100);
    });

    expect(await submitAtOnce(resources.connectVia(server.url), 10_000)).toBe(10_000);
    expect(writes).toBe(10_000);
  }, 600_000);

  it('wait their turn for longer than any timeout, with DynamoDB, S3 and SQS', async () => {
    await using proxy = await startProxy({ latency: 500 });
    const { store, bucket, sender } = resources.connectVia(proxy.url, { maxSockets: 1 });
    const message = (id: string) => ({ id, groupId: parseGroupId(id), body: id });

    await Promise.all([
      runAtOnce(14, (index) => store.commit([put(`turn-${index}`)])),
      runAtOnce(14, (index) => bucket.head(`turn-${index}`)),
      runAtOnce(14, (index) => sender.send('events', [message(`turn-${index}`)])),
    ]);

    expect(proxy.requests).toHaveLength(3 * 14);
    expect(proxy.countBusiestMoment()).toBeLessThanOrEqual(3);
  });

  it.each([
    ['SNS', 'arn:aws:sns:us-east-1:000000000000:events.fifo'],
    ['EventBridge', 'arn:aws:events:us-east-1:000000000000:event-bus/default'],
  ])('wait their turn with %s too', async (_, events) => {
    await using proxy = await startProxy({ latency: 100 });
    const { sender } = resources.connectVia(proxy.url, { maxSockets: 2, targets: { events } });
    const message = { id: 'a', groupId: parseGroupId('a'), body: '{"type":"paid"}' };

    await runAtOnce(10, () => sender.send('events', [message]));

    expect(proxy.requests).toHaveLength(10);
    expect(proxy.countBusiestMoment()).toBeLessThanOrEqual(2);
  });

  it("don't keep a handler's own write, or another operation, waiting behind a burst", async () => {
    await using proxy = await startProxy();
    const { store } = resources.connectVia(proxy.url, { maxSockets: 1 });
    const finished: string[] = [];

    await Promise.all([
      runAtOnce(30, (n) => store.commit([put(`burst-${n}`)]).then(() => finished.push('burst'))),
      store.commit([put('lease')], { isOpen: () => true }).then(() => finished.push('lease')),
      store.read('own', { pk: 'a', sk: 'a' }).then(() => finished.push('read')),
    ]);

    expect(finished.slice(0, 5)).toEqual(expect.arrayContaining(['lease', 'read']));
  });

  it('are not sent if their invocation has ended while they waited', async () => {
    await using proxy = await startProxy();
    const { store } = resources.connectVia(proxy.url, { maxSockets: 1 });
    let isOpen = true;
    const holding = proxy.hold('PutItem', 'response');

    const commits = Promise.allSettled([
      store.commit([put('first')]),
      store.commit([put('late')], { isOpen: () => isOpen }),
    ]);
    const hold = await holding;
    isOpen = false;
    await hold.release();

    expect(await commits).toMatchObject([
      { value: { kind: 'committed' } },
      { reason: { code: 'invocation-over' } },
    ]);
  });

  it('read 60 objects side by side, and upload while those are open', async () => {
    await using proxy = await startProxy({ latency: 100 });
    const { bucket } = resources.connectVia(proxy.url);
    await bucket.create('source', mebibytes(1, 0), metadata);

    const readers = await runAtOnce(60, async () => {
      const reader = bucket.open('source')[Symbol.asyncIterator]();
      return { reader, first: (await reader.next()).value };
    });
    const upload = await bucket.create('copy', mebibytes(1, 0), metadata);
    const sizes = readers.map(async ({ reader, first }) => {
      const rest = await buffer({ [Symbol.asyncIterator]: () => reader });
      return first.length + rest.length;
    });

    expect(upload.kind).toBe('created');
    expect(new Set(await Promise.all(sizes))).toEqual(new Set([mebibyte]));
  });

  it.each([0, 1.5, Number.NaN, '50'])('need a valid number of sockets, not %s', (maxSockets) => {
    expect(() => onAws({ maxSockets: maxSockets as number })).toThrow(
      /maxSockets must be a whole number/,
    );
  });
});

describe.concurrent('a link of 8 Mbit/s', () => {
  const bandwidth = 1_000_000;

  it.for([
    ['an input of 6 MB', 1, 6_000_000],
    ['each of 40 inputs of 200 kB that share it', 40, 200_000],
  ] as const)('carries %s once', async ([, count, size], { expect }) => {
    await using proxy = await startProxy({ bandwidth });

    const created = await submitAtOnce(resources.connectVia(proxy.url), count, 'x'.repeat(size));

    expect(created).toBe(count);
    expect(proxy.requests.filter(({ operation }) => operation === 'PutObject')).toHaveLength(count);
  });

  it('carries a multipart upload', async ({ expect }) => {
    await using proxy = await startProxy({ bandwidth });
    const { bucket } = resources.connectVia(proxy.url);

    expect(await bucket.create('parts', mebibytes(9, 0), metadata)).toMatchObject({
      kind: 'created',
    });
  });

  it('carries a download of 7 MB', async ({ expect }) => {
    await using proxy = await startProxy({ bandwidth });
    await resources.backend.bucket.create('large', mebibytes(7, 0), metadata);

    const bytes = await buffer(resources.connectVia(proxy.url).bucket.open('large'));

    expect(bytes.length).toBe(7 * mebibyte);
  });
});
