/*
 * Remembers which message or job the running code is processing, so that each log line can name it. `logObserver`
 * stores those fields in an `AsyncLocalStorage`, and loggers read them with `getCorrelation`.
 */

import type { Instrument, TracedWork } from '../ports/backend.ts';
import { getSharedStorage } from '../shared-storage.ts';
import type { JobFields } from './event-fields.ts';
import { findTraceContext } from './trace-context.ts';

/**
 * The fields that say which message or job a log line belongs to, so that you can find all the lines about it. A field
 * is missing if it doesn't apply, such as `job` for a message that doesn't run a job.
 */
export interface Correlation {
  /** The request id of the Lambda invocation. */
  readonly requestId?: string;
  /** The ARN of the queue or stream that the message came from. */
  readonly queue?: string;
  /** The message's group. While a job runs, this is the job's group. */
  readonly groupId?: string;
  /** The message's id. */
  readonly messageId?: string;
  /** The sequence number that a FIFO queue has given to the message. */
  readonly sequenceNumber?: string | undefined;
  /**
   * How many times SQS has delivered the message. This is not the number of a job's attempt, because each attempt of a
   * job has a new message.
   */
  readonly receiveCount?: number | undefined;
  /** The id of the job that is running. */
  readonly job?: string;
  /** The key with which the job was submitted. */
  readonly key?: string;
  /** The number of the job's attempt, as `lanekeeper jobs show` lists it. */
  readonly generation?: number;
  /** The job's version when the attempt began. The version rises whenever the job's state changes. */
  readonly version?: number;
  /** The unique id of the job's current attempt. */
  readonly attemptId?: string | undefined;
  /** The id of the trace. This field and `span_id` follow OpenTelemetry's "Trace Context in non-OTLP Log Formats". */
  readonly trace_id?: string;
  /** The id of the span. */
  readonly span_id?: string;
}

/** What we remember about the piece of work that is running, such as an invocation or the processing of a message. */
interface CurrentWork {
  correlation: Correlation;
  /** The body of the message that is being processed, if there is one. */
  readonly body: string | undefined;
}

const getWorkStorage = () => getSharedStorage<CurrentWork>('currentWork');

/**
 * Returns the fields that identify the message or job that the calling code is processing, so that you can add them to
 * your own log lines. The result is correct even while several groups run in parallel.
 *
 * This only works inside a handler that has `logObserver` among its observers. Anywhere else, it returns an empty
 * object.
 *
 * @example
 * const log = pino({ mixin: getCorrelation });
 */
export function getCorrelation(): Correlation {
  // pino adds the fields of a line to the object that it gets, so each call returns a new one.
  return { ...getWorkStorage().getStore()?.correlation };
}

/**
 * Adds the {@link Correlation} fields, which identify the current message or job, to every line of a Powertools Logger
 * and its child loggers. Pass this function as the logger's `jsonReplacerFn`.
 *
 * The fields are only added inside a handler that has `logObserver` among its observers.
 *
 * @example
 * const log = new Logger({ serviceName: 'export', jsonReplacerFn: correlationReplacer });
 */
export function correlationReplacer(key: string, value: unknown): unknown {
  // `JSON.stringify` first calls a replacer with an empty key and the whole object, which here is the log line.
  const isWholeLine = key === '' && typeof value === 'object';
  return isWholeLine ? { ...getCorrelation(), ...value } : value;
}

/** Returns the body of the message that the calling code is processing. */
export function getCurrentBody(): string | undefined {
  return getWorkStorage().getStore()?.body;
}

/**
 * Calls `run`, and makes the fields that describe `work` available to it. Pieces of work can be nested, such as a
 * message inside an invocation, and the inner piece inherits the fields of the outer piece.
 */
export const runWithCorrelation: Instrument = (work, run) => {
  const correlation = { ...getCorrelation(), ...describeWork(work) };
  const body = work.kind === 'message' ? work.record.body : getCurrentBody();
  return getWorkStorage().run({ correlation, body }, run);
};

function describeWork(work: TracedWork): Correlation {
  // `trace` is a W3C `traceparent` header, which has the form `version-traceId-spanId-flags`.
  const parts = findTraceContext(work)?.trace.split('-');
  const traceIds = parts === undefined ? {} : { trace_id: parts[1] ?? '', span_id: parts[2] ?? '' };
  if (work.kind === 'invocation') return { ...traceIds, requestId: work.requestId };
  if (work.kind === 'submission' || work.kind === 'send') return traceIds;
  const { queue, groupId, messageId, sequenceNumber } = work;
  // At this point, `attempt` is SQS's receive count. Only later does a `defineQueue` handler replace it with a number
  // based on the failures that it has counted in DynamoDB.
  return { ...traceIds, queue, groupId, messageId, sequenceNumber, receiveCount: work.attempt };
}

/**
 * Adds a job's fields to the current correlation, once a worker has taken the job. This also replaces `groupId` with
 * the job's group, because the group id of the job's SQS message is only a hash.
 */
export function addJobToCorrelation(fields: JobFields): void {
  const { job, key, groupId, generation, version, attemptId } = fields;
  const work = getWorkStorage().getStore();
  if (work)
    work.correlation = { ...work.correlation, job, key, groupId, generation, version, attemptId };
}
