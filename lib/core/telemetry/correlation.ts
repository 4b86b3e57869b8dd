import { AsyncLocalStorage } from 'node:async_hooks';
import type { Instrument, TracedWork } from '../ports/backend.ts';
import type { JobFields } from './telemetry-event.ts';
import { findTraceContext } from './trace-context.ts';

/** The fields that all log lines about one message share. */
export interface Correlation {
  readonly requestId?: string;
  readonly queue?: string;
  readonly groupId?: string;
  readonly messageId?: string;
  readonly sequenceNumber?: string | undefined;
  /** How often SQS has delivered the message. It doesn't count attempts: each attempt of a job has a new message. */
  readonly receiveCount?: number | undefined;
  readonly job?: string;
  /** The key with which the job was submitted. */
  readonly key?: string;
  /** The number of the job's attempt, as `lanekeeper jobs show` lists it. */
  readonly generation?: number;
  readonly version?: number;
  readonly attemptId?: string | undefined;
  /** This name and `span_id` follow OpenTelemetry's "Trace Context in non-OTLP Log Formats". */
  readonly trace_id?: string;
  readonly span_id?: string;
}

/**
 * The storage is on `globalThis`, because in a workspace the logger and the handler may import two copies of this
 * library. Invocations share no state through it: each value ends with the work that it was stored for.
 */
function getWorkStorage(): AsyncLocalStorage<{
  correlation: Correlation;
  readonly body: string | undefined;
}> {
  const field = Symbol.for('lanekeeper.currentWork');
  const globals: object & { [field]?: ReturnType<typeof getWorkStorage> } = globalThis;
  globals[field] ??= new AsyncLocalStorage();
  return globals[field];
}

/**
 * Returns the correlation of the message that the calling code is processing, even while groups run in parallel.
 * It is empty outside of a handler that has `logObserver` among its observers.
 *
 * @example
 * const log = pino({ mixin: getCorrelation });
 */
export function getCorrelation(): Correlation {
  // pino adds the fields of a line to the object that it gets, so each call returns a new one.
  return { ...getWorkStorage().getStore()?.correlation };
}

/**
 * Adds the {@link Correlation} to every line of a Powertools Logger and its children.
 *
 * @example
 * const log = new Logger({ serviceName: 'export', jsonReplacerFn: correlationReplacer });
 */
export function correlationReplacer(key: string, value: unknown): unknown {
  return key === '' && typeof value === 'object' ? { ...getCorrelation(), ...value } : value;
}

/** Returns the body of the message that the calling code is processing. */
export function getCurrentBody(): string | undefined {
  return getWorkStorage().getStore()?.body;
}

/** Runs work with its own correlation, which extends that of the surrounding work. */
export const runWithCorrelation: Instrument = (work, run) => {
  const correlation = { ...getCorrelation(), ...describeWork(work) };
  const body = work.kind === 'message' ? work.record.body : getCurrentBody();
  return getWorkStorage().run({ correlation, body }, run);
};

function describeWork(work: TracedWork): Correlation {
  const parts = findTraceContext(work)?.trace.split('-');
  const traceIds = parts === undefined ? {} : { trace_id: parts[1] ?? '', span_id: parts[2] ?? '' };
  if (work.kind === 'invocation') return { ...traceIds, requestId: work.requestId };
  if (work.kind === 'submission' || work.kind === 'send') return traceIds;
  const { queue, groupId, messageId, sequenceNumber } = work;
  // The work begins before its failures are read from a table, so its `attempt` is still SQS's count.
  return { ...traceIds, queue, groupId, messageId, sequenceNumber, receiveCount: work.attempt };
}

/** The job's group replaces that of its message, which is only a hash. */
export function addJobToCorrelation(fields: JobFields): void {
  const { job, key, groupId, generation, version, attemptId } = fields;
  const work = getWorkStorage().getStore();
  if (work)
    work.correlation = { ...work.correlation, job, key, groupId, generation, version, attemptId };
}
