import { context, createTraceState, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace-node';
import type { SQSEvent } from 'aws-lambda';
import * as v from 'valibot';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../../lib/core/invocation/system-clock.ts';
import { type TracingSettings, tracingObserver } from '../../../lib/core/opentelemetry/index.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { milliseconds } from '../../../lib/core/time.ts';
import {
  createJobs,
  defineConsumer,
  defineJob,
  fifoHandler,
  type Observer,
} from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { contextWithTimeLeft, sqsRecord } from '../../support/sqs-events.ts';
import { getLinkedSpanIds, startTracing } from '../../support/tracing.ts';

const greet = defineJob({
  name: 'greet',
  input: v.object({ name: v.string() }),
  run: async () => {},
});

/** Starts a job's worker, and a consumer that records the trace of each event. */
async function startGreetJob(observe?: Observer) {
  const traces: (string | undefined)[] = [];
  const mailer = defineConsumer({
    name: 'mailer',
    events: greet,
    async handle(event) {
      traces.push(event.trace);
    },
  });
  const local = await startLocal({
    jobs: [greet],
    consumers: [mailer],
    ...(observe === undefined ? {} : { observe }),
  });
  return { local, heard: traces };
}

const traceparent = (span: ReadableSpan): string => {
  const { traceId, spanId } = span.spanContext();
  return `00-${traceId}-${spanId}-01`;
};
const text = (stringValue: string) => ({ dataType: 'String', stringValue }) as const;
const xray = `Root=1-${'c'.repeat(8)}-${'c'.repeat(24)};Parent=${'c'.repeat(16)};Sampled=1`;

let sdk: ReturnType<typeof startTracing>;
beforeAll(() => {
  sdk = startTracing();
});
afterEach(() => sdk.reset());
afterAll(() => sdk.stop());

describe('a trace', () => {
  it('reaches from the submission through the worker to the consumer', async () => {
    const { local, heard: traces } = await startGreetJob(tracingObserver());
    await using _ = local;

    await local.jobs.submit(greet, { key: 'a', input: { name: 'Ada' } });
    await local.runUntilIdle();

    const submitSpan = sdk.findSpan('create job-greet');
    const workerSpan = sdk.findSpan('process job-greet.fifo');
    const consumerSpan = sdk.findSpan('process mailer.fifo');
    const { traceId } = submitSpan.spanContext();
    expect(sdk.spans().map((span) => span.spanContext().traceId)).toEqual([
      traceId,
      traceId,
      traceId,
    ]);
    expect(submitSpan).toMatchObject({ kind: SpanKind.PRODUCER, parentSpanContext: undefined });
    expect(workerSpan.kind).toBe(SpanKind.CONSUMER);
    expect(workerSpan.parentSpanContext).toMatchObject({
      spanId: submitSpan.spanContext().spanId,
      isRemote: true,
    });
    expect(getLinkedSpanIds(workerSpan)).toEqual([submitSpan.spanContext().spanId]);
    expect(consumerSpan.parentSpanContext).toMatchObject({
      spanId: workerSpan.spanContext().spanId,
      isRemote: true,
    });
    expect(traces).toEqual([traceparent(workerSpan)]);
  });

  it("is stored in the job's row, for the submission and for each event", async () => {
    const { local } = await startGreetJob(tracingObserver());
    await using _ = local;

    await local.jobs.submit(greet, { key: 'a', input: { name: 'Ada' } });
    await local.runUntilIdle();

    const row = local.row('jobs', jobRowKey(createJobId('greet', 'a')));
    const names = ['create job-greet', 'process job-greet.fifo'];
    const [submission, event] = names.map((name) => ({ trace: traceparent(sdk.findSpan(name)) }));
    expect(row).toMatchObject({ trace: submission, events: [event] });
  });

  it('is passed on by a worker without tracing', async () => {
    const { local, heard: traces } = await startGreetJob();
    await using _ = local;
    const api = createJobs({ ...local.backend, observe: tracingObserver() });

    await api.submit(greet, { key: 'a', input: { name: 'Ada' } });
    await local.runUntilIdle();

    expect(sdk.spans()).toHaveLength(1);
    expect(traces).toEqual([traceparent(sdk.findSpan('create job-greet'))]);
  });

  it('keeps its tracestate', async () => {
    const { local } = await startGreetJob(tracingObserver());
    await using _ = local;
    const caller = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: 1 };
    const traceState = createTraceState('vendor=1');

    await context.with(trace.setSpanContext(context.active(), { ...caller, traceState }), () =>
      local.jobs.submit(greet, { key: 'a', input: { name: 'Ada' } }),
    );
    await local.runUntilIdle();

    expect(sdk.spans().map((span) => span.spanContext().traceId)).toEqual(
      new Array(3).fill(caller.traceId),
    );
    expect(sdk.findSpan('process mailer.fifo').spanContext().traceState?.serialize()).toBe(
      'vendor=1',
    );
  });
});

describe('a message of a batch', () => {
  const createTraceparent = (digit: string) => `00-${digit.repeat(32)}-${digit.repeat(16)}-01`;
  const batch: SQSEvent = {
    Records: [
      { ...sqsRecord('A1'), messageAttributes: { traceparent: text(createTraceparent('a')) } },
      sqsRecord('B1', {
        body: JSON.stringify({ Message: `{"traceparent":"${createTraceparent('b')}"}` }),
      }),
      { ...sqsRecord('C1'), attributes: { ...sqsRecord('C1').attributes, AWSTraceHeader: xray } },
      sqsRecord('D1', { body: '{"traceparent":"nonsense"}' }),
    ],
  };
  const handler = (settings?: TracingSettings) =>
    fifoHandler({ parse: String, observe: tracingObserver(settings), handle: async () => {} });
  const describeSpans = () =>
    sdk.spans().map((span) => ({
      id: span.attributes['messaging.message.id'],
      trace: span.spanContext().traceId,
      parent: span.parentSpanContext?.spanId,
      links: getLinkedSpanIds(span),
    }));

  it('gets its own span in the trace from its attributes, body or X-Ray header', async () => {
    await handler()(batch, contextWithTimeLeft(60_000));

    expect(describeSpans()).toEqual([
      ...['a', 'b', 'c'].map((digit, i) => ({
        id: `${'ABC'[i]}1`,
        trace: digit.repeat(32),
        parent: digit.repeat(16),
        links: [digit.repeat(16)],
      })),
      { id: 'D1', trace: expect.stringMatching(/^[0-9a-f]{32}$/), parent: undefined, links: [] },
    ]);
    expect(sdk.spans()[0]).toMatchObject({
      name: 'process orders.fifo',
      attributes: {
        'messaging.system.name': 'aws.sqs',
        'messaging.operation.type': 'process',
        'messaging.destination.name': 'orders.fifo',
        'lanekeeper.group': 'A',
      },
    });
  });

  it.each([
    ['invocation', 'linked to its producer', ['a'.repeat(16)]],
    ['message', 'linked to both', ['a'.repeat(16), 'e'.repeat(16)]],
  ] as const)('is a child of the %s if parent says so, and is %s', async (parent, _, links) => {
    const invocation = { traceId: 'e'.repeat(32), spanId: 'e'.repeat(16), traceFlags: 1 };

    await context.with(trace.setSpanContext(context.active(), invocation), () =>
      handler({ parent })({ Records: batch.Records.slice(0, 1) }, contextWithTimeLeft(60_000)),
    );

    const digit = parent === 'message' ? 'a' : 'e';
    expect(describeSpans()).toEqual([
      { id: 'A1', trace: digit.repeat(32), parent: digit.repeat(16), links },
    ]);
  });

  it("records the code and the stack of its failure on its span, but not the error's message", async () => {
    const failing = fifoHandler({
      parse: String,
      observe: tracingObserver(),
      async handle() {
        throw new Error('secret');
      },
    });

    await failing({ Records: [sqsRecord('A1')] }, contextWithTimeLeft(60_000));

    const [span] = sdk.spans();
    expect(span).toMatchObject({
      status: { code: SpanStatusCode.ERROR, message: 'Error' },
      attributes: { 'error.type': 'Error' },
      events: [
        {
          name: 'message-failed',
          attributes: {
            'exception.stacktrace': expect.stringContaining('tracing-observer.test.ts:'),
          },
        },
      ],
    });
    expect(JSON.stringify([span?.attributes, span?.events, span?.status])).not.toContain('secret');
  });

  it("runs the user's code inside its span", async () => {
    const seen: (string | undefined)[] = [];
    const recordingHandler = fifoHandler({
      parse: String,
      observe: tracingObserver(),
      async handle() {
        await systemClock.sleep(milliseconds(1));
        seen.push(trace.getActiveSpan()?.spanContext().spanId);
      },
    });

    await recordingHandler(
      { Records: [sqsRecord('A1'), sqsRecord('B1')] },
      contextWithTimeLeft(60_000),
    );

    expect(seen).toEqual(sdk.spans().map((span) => span.spanContext().spanId));
    expect(new Set(seen).size).toBe(2);
  });
});

describe('a job', () => {
  it('is identified in the spans of its submission and its attempts', async () => {
    const { local } = await startGreetJob(tracingObserver());
    await using _ = local;

    await local.jobs.submit(greet, { key: 'a', input: { name: 'Ada' } });
    await local.runUntilIdle();

    const id = createJobId('greet', 'a');
    expect(sdk.findSpan('create job-greet').attributes).toMatchObject({
      'messaging.message.conversation_id': id,
      'lanekeeper.generation': 0,
    });
    expect(sdk.findSpan('process job-greet.fifo').attributes).toMatchObject({
      'messaging.message.conversation_id': id,
      'lanekeeper.generation': 1,
      'lanekeeper.attempt_id': expect.any(String),
    });
  });
});
