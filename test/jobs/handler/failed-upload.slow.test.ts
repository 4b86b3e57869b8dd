import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../../lib/aws/index.ts';
import { type Attempt, defineJob, minutes, permanent, seconds } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { useFakeCredentials } from '../../aws/support/credentials.ts';
import { mebibyte } from '../../aws/support/fixtures.ts';
import { startServer, startStubEndpoint } from '../../aws/support/stub-endpoint.ts';
import { createContext, createSqsEvent, createTestBackend } from '../../support/backend.ts';
import { countJob, submitJobMessages } from '../../support/count-job.ts';
import { createRows, type FillStream, waysToFill } from '../../support/filled-streams.ts';

useFakeCredentials();

const csv = { contentType: 'text/csv' };
type Code = (job: Pick<Attempt<unknown>, 'step' | 'writeFile'>) => Promise<unknown>;

const write = (job: Parameters<Code>[0], fill: FillStream, rows = createRows(20, 100_000)) =>
  fill((stream) => job.writeFile('rows.csv', stream, csv), rows);

/** Runs a job with a single attempt, while S3 is down for that long. */
async function run(code: Code, outage = minutes(0)) {
  const exportRows = defineJob({
    name: 'export',
    input: z.null(),
    retry: { maxAttempts: 1 },
    run: async (job) => (await code(job)) as null,
  });
  await using local = await startLocal({ jobs: [exportRows] });
  if (outage > 0) local.faults.outage('s3', outage);
  await local.jobs.submit(exportRows, { key: 'a', input: null });
  await local.runUntilIdle();
  return await local.jobs.get(exportRows, 'a');
}

describe.each<[string, FillStream]>(Object.entries(waysToFill))('an upload with %s', (_, fill) => {
  it.each<[string, Code]>([
    ['in run', async (job) => (await write(job, fill)).size],
    ['in a step', async (job) => (await job.step('write', () => write(job, fill))).size],
  ])('outlasts an outage of S3 %s', async (_, code) => {
    const job = await run(code, minutes(20));

    expect(job).toMatchObject({ status: 'succeeded' });
    expect(job?.status === 'succeeded' && job.output).toBeGreaterThanOrEqual(2_000_000);
  });

  it.each([
    [503, 'ServiceUnavailable', 'CreateMultipartUpload', /S3 did not confirm/],
    [503, 'SlowDown', 'UploadPart', /SlowDown/],
    [403, 'AccessDenied', 'CreateMultipartUpload', /AccessDenied/],
  ])('waits if the real adapter gets %d %s for %s', async (status, code, operation, message) => {
    await using s3 = await startStubEndpoint((_, { method }) =>
      operation === 'UploadPart' && method === 'POST'
        ? { body: '<Result><UploadId>1</UploadId></Result>' }
        : { status, body: `<Error><Code>${code}</Code></Error>` },
    );
    const backend = createTestBackend();
    // Nothing advances this clock, so the pauses between discarded chunks must end by themselves.
    backend.clock.sleep = () => setImmediate();
    const { bucket } = onAws({ endpoint: s3.url, bucket: 'files' });
    const job = countJob(
      async (attempt) => ({ n: (await write(attempt, fill, createRows(40, mebibyte))).size }),
      { retry: { maxAttempts: 1 } },
    );
    const jobMessages = await submitJobMessages(backend, job, 'A1');

    const handler = createHandlerOn(job, { ...backend, bucket });
    await handler(createSqsEvent(...jobMessages), createContext(backend));

    expect(backend.job('count', 'A1')).toMatchObject({
      status: 'waiting',
      failures: 0,
      failure: { message: expect.stringMatching(message) },
    });
  });
});

it('survives an outage of S3 while it passes on a download of node:http', async () => {
  await using partner = await startServer((_, response) => void response.write('the first rows'));
  const backend = createTestBackend();
  backend.bucket.create = () => Promise.reject(new Error('S3 is down'));
  const closed = Promise.withResolvers<void>();
  const job = countJob(async (attempt) => {
    const response = await new Promise<IncomingMessage>((resolve) => get(partner.url, resolve));
    response.socket.once('close', () => closed.resolve());
    return { n: (await attempt.writeFile('rows.csv', response, csv)).size };
  });
  const jobMessages = await submitJobMessages(backend, job, 'A1');

  await createHandlerOn(job, backend)(createSqsEvent(...jobMessages), createContext(backend));
  await closed.promise;

  expect(backend.job('count', 'A1')).toMatchObject({ status: 'waiting' });
});

describe('a job that is still filling its stream', () => {
  const fillWithDrain = waysToFill['write and drain'];

  it('fails with a mistake in its call, and not with a timeout', async () => {
    const job = await run((attempt) =>
      fillWithDrain((stream) => attempt.writeFile('', stream, csv), createRows(20, 100_000)),
    );

    expect(job).toMatchObject({ failure: { code: 'file-name-invalid' } });
  });

  it('fails with file-not-bytes if its rows are objects', async () => {
    const job = await run(async (attempt) => {
      const pass = new PassThrough({ objectMode: true });
      const file = attempt.writeFile('rows.csv', pass, csv);
      await pipeline(Array.from({ length: 100 }, Object), pass);
      return (await file).size;
    });

    expect(job).toMatchObject({ failure: { code: 'file-not-bytes' } });
  });

  it('can catch the error of its own source', async () => {
    async function* breakOff() {
      yield* createRows(3, 100_000);
      throw new Error('row 4 is broken');
    }

    const job = await run((attempt) =>
      write(attempt, waysToFill.pipeline, breakOff()).catch(() => {
        throw permanent('bad-rows', 'a row is broken');
      }),
    );

    expect(job).toMatchObject({ failure: { code: 'bad-rows' } });
  });

  it('can go on without an optional file, if it awaits the upload', async () => {
    const code: Code = (job) => write(job, waysToFill['a generator']).catch(() => 'no preview');

    expect(await run(code, minutes(20))).toMatchObject({ generation: 1, output: 'no preview' });
  });

  it('saves a parallel step before the outage ends its attempt', async () => {
    let charges = 0;

    const job = await run(async (attempt) => {
      const charge = attempt.step('charge', () => ++charges);
      const upload = attempt.step('write', () => write(attempt, fillWithDrain));
      return (await Promise.all([charge, upload]))[0];
    }, minutes(20));

    expect(job).toMatchObject({ status: 'succeeded', output: 1 });
  });
});

describe('code whose upload has failed', () => {
  const request = { key: 'a', input: null };

  it.each([
    ['lambda', 'in turn'],
    ['container', 'in turn'],
    ['container', 'together'],
  ] as const)(
    'never runs beside its retry on %s, if it awaits its loop and the upload %s',
    async (runOn, how) => {
      const mailed: number[] = [];
      const mailing = defineJob({
        name: 'mailing',
        input: z.null(),
        runOn,
        timeout: minutes(10),
        async run(job) {
          const report = new PassThrough();
          const upload = job.writeFile('report.csv', report, csv);
          async function fill(): Promise<void> {
            for (let customer = 0; customer < 200; customer++) {
              if (!mailed.includes(customer)) await sendMail(customer);
              report.write('sent\n');
            }
            report.end();
          }
          await Promise.all([fill(), how === 'together' && upload]);
          return job.complete({ file: await upload });
        },
      });
      await using local = await startLocal({ jobs: [mailing] });
      async function sendMail(customer: number): Promise<void> {
        await local.clock.sleep(seconds(1));
        mailed.push(customer);
      }
      local.faults.outage('s3', minutes(2));

      await local.jobs.submit(mailing, request);
      await local.runUntilIdle();

      expect(mailed).toHaveLength(200);
      expect(await local.jobs.get(mailing, 'a')).toMatchObject({ file: { size: 1_000 } });
    },
  );

  it('can catch the error of an optional file in a step, which then runs once', async () => {
    let mails = 0;
    const code: Code = (job) =>
      job.step('send', async () => {
        await write(job, waysToFill.pipeline).catch(() => {});
        return ++mails;
      });

    expect(await run(code, minutes(20))).toMatchObject({ generation: 1, output: 1 });
  });

  it('reaches its finally although it waits for drain', async () => {
    let locks = 0;
    const code: Code = async (job) => {
      locks += 1;
      return (await write(job, waysToFill['write and drain']).finally(() => locks--)).size;
    };

    expect(await run(code, minutes(5))).toMatchObject({ status: 'succeeded' });
    expect(locks).toBe(0);
  });

  it.each([
    ['large', 100_000],
    ['empty', 0],
  ])('times out behind an endless source of %s chunks, and loses no attempt', async (_, bytes) => {
    const reasons: unknown[] = [];
    const endless = defineJob({
      name: 'endless',
      input: z.null(),
      timeout: seconds(3),
      retry: { maxAttempts: 1 },
      async run(job) {
        if (reasons.length > 0) return;
        async function* createEndlessRows() {
          yield 'heading';
          yield* createRows(Number.POSITIVE_INFINITY, bytes);
        }
        void job.writeFile('rows.csv', createEndlessRows(), csv);
        await once(job.signal, 'abort');
        reasons.push(job.signal.reason);
      },
    });
    await using local = await startLocal({ jobs: [endless] });
    local.faults.outage('s3', minutes(1));

    await local.jobs.submit(endless, request);
    await local.runUntilIdle();

    expect(reasons).toMatchObject([{ code: 'deadline' }]);
    expect(await local.jobs.get(endless, 'a')).toMatchObject({ status: 'succeeded' });
  });
});

it('counts the timeout of a job whose own source has lost its connection', async () => {
  async function* breakOff() {
    yield* createRows(1, 10);
    throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
  }

  const job = await run((attempt) =>
    attempt.writeFile('rows.csv', breakOff(), csv).catch(() => new Promise(() => {})),
  );

  expect(job).toMatchObject({ generation: 1, failure: { code: 'timed-out' } });
});
