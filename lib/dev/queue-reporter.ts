import type { SQSRecord } from 'aws-lambda';
import type { Failure } from '../core/failure.ts';
import { createFailureText } from '../core/failure-text.ts';
import { tryParseJson } from '../core/json.ts';
import type { TelemetryEvent } from '../core/telemetry-event.ts';
import { type Duration, elapsed } from '../core/time.ts';
import { systemClock } from '../invocation/system-clock.ts';
import { findWorkerLink } from '../invocation/worker-link.ts';
import { consoleObserver } from '../telemetry/log-lines.ts';
import { findFailedMessageIds } from '../worker/lambda-protocol.ts';
import type { QueueHandler } from '../worker/worker.ts';
import { type DevEvent, toStack } from './events.ts';

const outcomes: Partial<Record<TelemetryEvent['kind'], string>> = {
  'job-succeeded': 'succeeded',
  'job-failed': 'failed',
  'job-cancelled': 'was cancelled',
  'job-waiting': 'waits',
  'attempt-failed': 'will be retried',
  'message-failed': 'will be retried',
  'message-deferred': 'continues later',
  'message-duplicate': 'was delivered again, without effect',
  'message-dead-lettered': 'was dead-lettered',
};

interface RunningMessage {
  readonly messageId: string;
  readonly job?: string;
  readonly subject: string;
  /** Whether a reload or Ctrl-C has interrupted the message. */
  isInterrupted(): boolean;
  isReported?: true;
}

/**
 * Reports how the messages of one queue end.
 *
 * A handler's response can't tell a success from a failed job or a dead letter, because SQS deletes all of them. So
 * a message gets its own line if telemetry reports its outcome. The others are counted in one line per batch.
 */
export class QueueReporter {
  readonly #name: string;
  readonly #emit: (event: DevEvent) => void;
  readonly #running = new Set<readonly RunningMessage[]>();

  constructor(name: string, emit: (event: DevEvent) => void) {
    this.#name = name;
    this.#emit = emit;
  }

  wrap(handler: QueueHandler): QueueHandler {
    const name = this.#name;
    return async (event, context) => {
      const startedAt = systemClock.now();
      const isInterrupted = () => findWorkerLink(context)?.signal.reason?.code === 'shutdown';
      const messages = event.Records.map((record) => ({
        ...describeRecord(record),
        isInterrupted,
      }));
      this.#running.add(messages);
      try {
        const response = await handler(event, context);
        const failedIds = findFailedMessageIds(response, event.Records);
        const duration = elapsed(startedAt, systemClock.now());
        if (failedIds.size > 0 && isInterrupted()) this.#emit({ kind: 'handed-back', name });
        else this.#countRemaining(messages, failedIds, duration);
        return response;
      } catch (error) {
        this.#emit({ kind: 'invocation-failed', name, reason: toStack(error) });
        throw error;
      } finally {
        this.#running.delete(messages);
      }
    };
  }

  observe(event: TelemetryEvent): void {
    // A reload is routine, so the work that it interrupts is not shown as failed.
    if (event.kind === 'message-failed' && event.failure.code === 'shutdown') return;
    const outcome = outcomes[event.kind];
    const message = this.#findMessage(event);
    if (outcome === undefined || message === undefined) {
      consoleObserver(event);
      return;
    }
    // The line for a failed attempt already says that its job waits for a retry.
    if (event.kind === 'job-waiting' && message.isReported) return;
    message.isReported = true;
    this.#report(message, event, outcome);
  }

  /** Reports what keeps the relay of PostgreSQL from sending. */
  observeRelay(event: TelemetryEvent): void {
    const name = this.#name;
    if (event.kind === 'outbox-relay-failed')
      this.#emit({ kind: 'invocation-failed', name, reason: formatFailure(event.failure) });
    else if (event.kind === 'outbox-blocked') {
      const subject = `row ${event.row} for ${event.target}`;
      const outcome = 'blocks its group';
      this.#emit({ kind: 'outcome', name, subject, outcome, reason: event.failure.message });
    } else if (event.kind === 'outbox-dropped') {
      const [subject, reason] = [`row ${event.row} for jobs`, formatFailure(event.failure)];
      this.#emit({ kind: 'outcome', name, subject, outcome: 'dropped', reason });
    } else consoleObserver(event);
  }

  #report(message: RunningMessage, event: TelemetryEvent, outcome: string): void {
    if (event.kind === 'job-waiting' && event.reason === 'retry' && message.isInterrupted()) {
      this.#emit({ kind: 'handed-back', name: this.#name });
      return;
    }
    const reason = 'failure' in event ? formatFailure(event.failure) : undefined;
    this.#emit({ kind: 'outcome', name: this.#name, subject: message.subject, outcome, reason });
  }

  #countRemaining(
    messages: readonly RunningMessage[],
    failedIds: ReadonlySet<string>,
    duration: Duration,
  ): void {
    const remaining = messages.filter(({ isReported }) => !isReported);
    const failed = remaining.filter(({ messageId }) => failedIds.has(messageId)).length;
    if (remaining.length > 0)
      this.#emit({
        kind: 'responded',
        name: this.#name,
        count: remaining.length,
        failed,
        duration,
      });
  }

  #findMessage(event: TelemetryEvent): RunningMessage | undefined {
    return [...this.#running]
      .flat()
      .find(({ messageId, job }) =>
        'messageId' in event ? event.messageId === messageId : 'job' in event && event.job === job,
      );
  }
}

/** Telemetry has only a job's id, but its command has the key that a developer knows. */
function describeRecord({ messageId, body }: SQSRecord): Omit<RunningMessage, 'isInterrupted'> {
  const { type, subject: job, key } = Object(tryParseJson(body));
  if (typeof key !== 'string' || typeof type !== 'string' || !type.endsWith('.run'))
    return { messageId, subject: `message ${messageId}` };
  return { messageId, job, subject: `job ${type.split('.')[0]} ${JSON.stringify(key)}` };
}

/** A developer sees the error as Node.js prints it, since their own terminal needs no redaction. */
function formatFailure(failure: Failure): string {
  if (failure.code === 'handler-threw' && failure.cause !== undefined)
    return toStack(failure.cause);
  const { code, message, facts } = createFailureText(failure);
  return `${code}: ${message}${Object.keys(facts).length === 0 ? '' : ` ${JSON.stringify(facts)}`}`;
}
