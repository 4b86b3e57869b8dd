import { Logger } from '@aws-lambda-powertools/logger';
import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { telemetryFormats } from '../../../lib/core/telemetry/formats.ts';
import {
  correlationReplacer,
  getCorrelation,
  logObserver,
} from '../../../lib/core/telemetry/index.ts';
import { milliseconds } from '../../../lib/core/time.ts';
import { defineJob, defineQueue, fifoHandler, permanent, unavailable } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { captureJsonLines } from '../../support/capture-json-lines.ts';
import { contextWithTimeLeft, sqsRecord } from '../../support/sqs-events.ts';
import { sampleEvents } from '../../support/telemetry-events.ts';

const lines = captureJsonLines();
const createLogger = () =>
  new Logger({ serviceName: 'test', logLevel: 'DEBUG', jsonReplacerFn: correlationReplacer });

describe('logObserver', () => {
  it.each(Object.values(sampleEvents))('logs $kind at its documented level', (event) => {
    logObserver(createLogger())(event);

    const level = telemetryFormats[event.kind].level.toUpperCase();
    expect(lines()).toMatchObject([{ kind: event.kind, level, service: 'test' }]);
    expect(JSON.stringify(lines())).not.toContain('secret');
  });

  it('adds the message, attempt and request to each line of a job', async () => {
    const log = createLogger();
    const greet = defineJob({
      name: 'greet',
      input: v.object({ name: v.string() }),
      group: () => 'G',
      async run() {
        log.info('on my way');
      },
    });
    await using local = await startLocal({ jobs: [greet], observe: logObserver(log) });

    await local.jobs.submit(greet, { key: 'a', input: { name: 'Ada' } });
    await local.runUntilIdle();

    const job = createJobId('greet', 'a');
    const ownLines = lines().filter(({ messageId }) => messageId !== undefined);
    expect(ownLines.map(({ message }) => message)).toEqual([
      'job-claimed',
      'on my way',
      'job-succeeded',
      'message-done',
    ]);
    for (const line of ownLines)
      expect(line).toMatchObject({
        messageId: expect.any(String),
        sequenceNumber: expect.any(String),
        receiveCount: 1,
        job,
        key: 'a',
        generation: 1,
        attemptId: expect.any(String),
        requestId: expect.any(String),
      });
    // The last line is about the job's message, which has a message group of its own.
    expect(ownLines.slice(0, -1).map(({ groupId }) => groupId)).toEqual(['G', 'G', 'G']);
    expect(ownLines.map(({ version }) => version)).toEqual([2, 2, 3, 2]);
  });

  it('numbers the attempts of a job by their generation, and calls none of them attempt 1', async () => {
    const log = createLogger();
    const flaky = defineJob({
      name: 'flaky',
      input: v.null(),
      async run({ generation }) {
        log.info('trying');
        if (generation < 3) throw new Error('not yet');
      },
    });
    await using local = await startLocal({ jobs: [flaky], observe: logObserver(log) });

    await local.jobs.submit(flaky, { key: 'a', input: null });
    await local.runUntilIdle();

    const ownLines = lines().filter(({ message }) => message === 'trying');
    expect(ownLines.map(({ generation }) => generation)).toEqual([1, 2, 3]);
    expect(lines().filter((line) => 'attempt' in line)).toEqual([]);
  });

  it('does not count the receives of a message during an outage as attempts', async () => {
    const log = createLogger();
    let calls = 0;
    const orders = defineQueue({
      name: 'orders',
      schema: v.object({}),
      async handle() {
        if (++calls < 3) throw unavailable('down', 'the partner is down');
        log.info('back again');
      },
    });
    await using local = await startLocal({ queues: [orders], observe: logObserver(log) });

    await local.queue(orders).send({}, { group: 'A' });
    await local.runUntilIdle();

    expect(lines().find(({ message }) => message === 'back again')).toMatchObject({
      receiveCount: 3,
    });
    expect(lines().filter((line) => 'attempt' in line)).toEqual([]);
  });

  it('logs bodies only for failed messages, and only if bodies is set', async () => {
    const handle = async ({ body }: { readonly body: string }) => {
      if (body === 'bad') throw permanent('no-total', 'total is missing');
    };
    const event = {
      Records: [sqsRecord('A1', { body: 'bad' }), sqsRecord('B1', { body: 'good' })],
    };
    const run = (bodies?: boolean) => {
      const observe = logObserver(createLogger(), bodies === undefined ? {} : { bodies });
      return fifoHandler({ parse: String, observe, handle })(event, contextWithTimeLeft(60_000));
    };

    await run();
    await run(true);

    const bodies = (eventKind: string) =>
      lines()
        .filter(({ kind }) => kind === eventKind)
        .map(({ body }) => body);
    expect(bodies('message-failed')).toEqual([undefined, 'bad']);
    expect(bodies('message-done')).toEqual([undefined, undefined]);
  });
});

describe('getCorrelation', () => {
  const run = (handle: () => Promise<void>) =>
    fifoHandler({ parse: String, observe: logObserver(createLogger()), handle })(
      { Records: [sqsRecord('A1')] },
      contextWithTimeLeft(60_000),
    );

  it('keeps the fields of one line out of later lines, although pino adds them to its result', async () => {
    await run(async () => {
      Object.assign(getCorrelation(), { email: 'ada@example.com' });
    });

    expect(lines()).toMatchObject([{ kind: 'message-done' }]);
    expect(lines()[0]).not.toHaveProperty('email');
  });

  it('works in a logger that imports another copy of lanekeeper', async () => {
    vi.resetModules();
    const copy = await import('../../../lib/core/telemetry/correlation.ts');
    let correlation = {};

    await run(async () => {
      correlation = copy.getCorrelation();
    });

    expect(copy.getCorrelation).not.toBe(getCorrelation);
    expect(correlation).toMatchObject({ groupId: 'A', messageId: 'A1' });
  });
});

describe('an untrusted message', () => {
  const logMessage = async (body: string, handle: () => void = () => {}) => {
    const handler = fifoHandler({
      schema: v.object({ total: v.number() }),
      observe: logObserver(createLogger()),
      async handle() {
        handle();
      },
    });
    await handler({ Records: [sqsRecord('A1', { body })] }, contextWithTimeLeft(60_000));
    return lines();
  };

  it.each([
    ['is not JSON', 's3cret'],
    ['is refused by the schema', '{"total":"s3cret"}'],
    ['has an invalid traceparent', '{"total":1,"traceparent":"00-s3cret-s3cret-01"}'],
  ])('leaks nothing into the log if it %s', async (_, body) => {
    expect(JSON.stringify(await logMessage(body))).not.toContain('s3cret');
  });

  it("can't make a line so long that CloudWatch cuts it and alarms miss it", async () => {
    const [line] = await logMessage('{"total":1}', () => {
      throw new Error('x'.repeat(1_000_000));
    });

    expect(line).toMatchObject({ kind: 'message-failed', code: 'Error' });
    expect(JSON.stringify(line).length).toBeLessThan(5_000);
  });
});

describe("a line that the user's code logs", () => {
  it('has the correlation of its own message, even if parallel groups share a Logger', async () => {
    const log = createLogger();
    const child = log.createChild();
    const handler = fifoHandler({
      parse: String,
      observe: logObserver(log),
      async handle(message) {
        for (let i = 0; i < 3; i++) {
          (i === 1 ? child : log).info(`about ${message.id}`);
          await systemClock.sleep(milliseconds(Number(message.body)));
        }
      },
    });

    const Records = ['A1', 'A2', 'B1', 'C1'].map((id, i) => sqsRecord(id, { body: String(3 - i) }));
    await handler({ Records }, contextWithTimeLeft(60_000));

    const ownLines = lines().filter(({ message }) => String(message).startsWith('about'));
    expect(ownLines).toHaveLength(12);
    expect(ownLines.slice(0, 3).map(({ message }) => message)).toEqual([
      'about A1',
      'about B1',
      'about C1',
    ]);
    for (const { message, messageId, groupId } of ownLines) {
      expect(message).toBe(`about ${messageId}`);
      expect(groupId).toBe(String(messageId).slice(0, 1));
    }
  });

  it('has no correlation after the handler has returned', async () => {
    const handler = fifoHandler({
      parse: String,
      observe: logObserver(createLogger()),
      handle: async () => {},
    });

    await handler({ Records: [sqsRecord('A1')] }, contextWithTimeLeft(60_000));

    expect(getCorrelation()).toEqual({});
  });
});
