/**
 * Traces your messages and jobs with OpenTelemetry. This module uses only the `@opentelemetry/api` package, so you
 * choose and set up the SDK yourself.
 *
 * @module lanekeeper/opentelemetry
 */

import {
  type Attributes,
  context,
  createContextKey,
  createTraceState,
  isSpanContextValid,
  type Span,
  type SpanContext,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  trace,
} from '@opentelemetry/api';
import type { TraceContext } from '../cloud-event.ts';
import { formatStack } from '../failures/error-stack.ts';
import type { Instrument, Observer, TracedWork } from '../ports/backend.ts';
import { checkSettingNames } from '../setting-names.ts';
import { nameError } from '../stored/error-names.ts';
import { targets } from '../stored/names.ts';
import { parseResourceName, telemetryFormats } from '../telemetry/formats.ts';
import type { TelemetryEvent } from '../telemetry/telemetry-event.ts';
import { findTraceContext } from '../telemetry/trace-context.ts';

/** The settings that {@link tracingObserver} takes. */
export interface TracingSettings {
  /**
   * Chooses the parent of the span in which a message is processed. With `'invocation'`, the parent is the Lambda
   * invocation's span, if there is one. With `'message'`, the parent is the sender's span, so that one trace reaches
   * from a job's submission to its last consumer.
   *
   * With either value, the message's span gets a link to the sender's span. With `'message'`, it gets a second link, to
   * the invocation's span.
   *
   * @default 'invocation', as in OpenTelemetry's conventions for messaging
   */
  readonly parent?: 'invocation' | 'message';
}

/** Finds our span in a context, even while one of the user's spans is active inside it. */
const workSpanKey = createContextKey('lanekeeper: span of the work');

/**
 * Creates an observer that traces your work with OpenTelemetry. It starts a consumer span for each message that is
 * processed, and a producer span for each call of `jobs.submit`, `jobs.submitMany` or `postgres.submit`. The trace
 * context is saved with the job, so it reaches both the job's worker and the consumers of the job's events.
 *
 * `job.submit` and a submission in a list of writes create no span. The new job gets the trace context of the job or
 * message that submits it.
 *
 * If you haven't set up an OpenTelemetry SDK, the observer only passes on the trace context that it receives.
 *
 * The spans' names and attributes follow version 1.45 of OpenTelemetry's semantic conventions for messaging, which are
 * not stable yet.
 *
 * @example
 * export const handler = createHandler(exportJob, onAws({ observe: tracingObserver() }));
 */
export function tracingObserver(settings: TracingSettings = {}): Observer {
  checkSettingNames('tracingObserver', settings, { parent: true });
  const tracer = trace.getTracer('lanekeeper');
  const instrument: Instrument = async (work, run) => {
    if (work.kind === 'invocation') return run();
    const span =
      work.kind === 'message'
        ? startConsumerSpan(tracer, work, settings)
        : startProducerSpan(tracer, work.kind === 'send' ? work.target : targets.job(work.job));
    const workContext = trace.setSpan(context.active(), span).setValue(workSpanKey, span);
    try {
      return await context.with(workContext, () => run(toTraceContext(span.spanContext())));
    } finally {
      span.end();
    }
  };
  return Object.assign((event: TelemetryEvent) => recordOnSpan(event), { instrument });
}

function startProducerSpan(tracer: Tracer, queue: string): Span {
  const attributes = buildMessagingAttributes('create', 'aws.sqs', queue);
  return tracer.startSpan(`create ${queue}`, { kind: SpanKind.PRODUCER, attributes });
}

function startConsumerSpan(
  tracer: Tracer,
  work: TracedWork & { readonly kind: 'message' },
  { parent }: TracingSettings,
): Span {
  const queue = parseResourceName(work.queue);
  const attributes = {
    ...buildMessagingAttributes('process', getMessagingSystem(work.queue), queue),
    'messaging.message.id': work.messageId,
    'lanekeeper.group': work.groupId,
    ...(work.sequenceNumber && { 'lanekeeper.sequence_number': work.sequenceNumber }),
  };
  const active = trace.getSpanContext(context.active());
  const invocation = active && isSpanContextValid(active) ? active : undefined;
  const producer = toSpanContext(findTraceContext(work));
  const isChildOfProducer = producer !== undefined && (parent === 'message' || !invocation);
  const linkedSpans = isChildOfProducer ? [producer, invocation] : [producer];
  const links = linkedSpans.flatMap((span) => (span ? [{ context: span }] : []));
  return tracer.startSpan(
    `process ${queue}`,
    { kind: SpanKind.CONSUMER, attributes, links },
    isChildOfProducer ? trace.setSpanContext(context.active(), producer) : context.active(),
  );
}

function buildMessagingAttributes(operation: string, system: string, queue: string): Attributes {
  return {
    'messaging.system.name': system,
    // Most tools still expect this older attribute.
    'messaging.system': system.replace('.', '_'),
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.destination.name': queue,
  };
}

/** Returns `aws.sqs`, `aws.kinesis`, `aws.dynamodb` or `kafka`. Only self-managed Kafka has no ARN. */
function getMessagingSystem(sourceArn: string): string {
  const service = /^arn:[^:]*:([^:]+)/.exec(sourceArn)?.[1] ?? 'kafka';
  return service === 'kafka' ? service : `aws.${service}`;
}

function toSpanContext(headers: TraceContext | undefined): SpanContext | undefined {
  const [, traceId = '', spanId = '', flags = ''] = headers?.trace.split('-') ?? [];
  const span = { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
  if (!isSpanContextValid(span)) return undefined;
  const state = headers?.traceState;
  return state === undefined ? span : { ...span, traceState: createTraceState(state) };
}

/** A longer `tracestate` need not be passed on (W3C Trace Context, section 3.3.1.5). */
const maxTraceStateLength = 512;

function toTraceContext(span: SpanContext): TraceContext | undefined {
  if (!isSpanContextValid(span)) return undefined;
  const flags = span.traceFlags.toString(16).padStart(2, '0');
  const traceparent = `00-${span.traceId}-${span.spanId}-${flags}`;
  const traceState = span.traceState?.serialize();
  if (!traceState || traceState.length > maxTraceStateLength) return { trace: traceparent };
  return { trace: traceparent, traceState };
}

/** Adds the job to the current span's attributes. Warnings and errors become span events, and a failure its status. */
function recordOnSpan(event: TelemetryEvent): void {
  const span = context.active().getValue(workSpanKey) as Span | undefined;
  if (span === undefined) return;
  if (event.kind === 'job-claimed' || event.kind === 'job-submitted')
    span.setAttributes({
      'messaging.message.conversation_id': event.job,
      'lanekeeper.generation': event.generation,
      ...(event.attemptId && { 'lanekeeper.attempt_id': event.attemptId }),
    });
  if (telemetryFormats[event.kind].level === 'debug') return;
  const stack = 'failure' in event && formatStack(event.failure);
  span.addEvent(event.kind, stack ? { 'exception.stacktrace': stack } : {});
  if ('failure' in event) {
    const code = nameError(event.failure);
    span.setAttribute('error.type', code).setStatus({ code: SpanStatusCode.ERROR, message: code });
  }
}
