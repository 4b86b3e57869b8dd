/*
 * Builds the telemetry for each message of a batch: an event that says how the message ended, and a trace of its
 * processing. Both go to `observe`, the function that turns telemetry into logs, metrics and traces.
 */

import { assertNever } from '../core/assert-never.ts';
import type { TraceContext } from '../core/cloud-event.ts';
import type { Backend, Carrier, Observer } from '../core/ports/backend.ts';
import type { MessageFields } from '../core/telemetry/event-fields.ts';
import { instrument } from '../core/telemetry/instrument.ts';
import type { TelemetryEvent } from '../core/telemetry/telemetry-event.ts';
import { elapsed, type Instant } from '../core/time.ts';
import { findJobKey } from './event-body.ts';
import type { Outcome } from './outcome.ts';
import { isRedriven } from './sqs-messages.ts';

/** The parts of an SQS message or a stream record that telemetry uses. */
export interface MessageInfo {
  readonly id: string;
  readonly groupId: string;
  readonly sequenceNumber: string | undefined;
  /** `undefined` for a stream record, whose attempts are not counted. */
  readonly attempt: number | undefined;
  readonly record: Carrier & { readonly eventSourceARN: string };
}

/** Reports how a message ended in this invocation. */
export function emitMessageOutcome(
  { observe, clock }: Pick<Backend, 'observe' | 'clock'>,
  message: MessageInfo,
  outcome: Outcome,
  startedAt: Instant = clock.now(),
): void {
  const endedAt = clock.now();
  const event = createOutcomeEvent(message, outcome, startedAt, endedAt);
  observe(event);
  // A redriven message is one that was sent back from the dead-letter queue.
  if (event.kind === 'message-done' && isRedriven(message.record))
    observe({ ...describeMessage(message), at: endedAt, kind: 'message-redriven' });
  // The code `not-found` means that an AWS call in the user's code didn't find something, such as an S3 object, which
  // may appear soon.
  if (event.kind === 'message-failed' && event.failure.code === 'not-found')
    observe({ ...event, kind: 'not-found-retried' });
}

function createOutcomeEvent(
  message: MessageInfo,
  outcome: Outcome,
  startedAt: Instant,
  endedAt: Instant,
): TelemetryEvent {
  // If the message is about a job, the job's key helps operators. But finding the key means parsing the body again, so
  // we only do it for the events that are logged by default: failures, and duplicates with an `inboxId` (see below).
  const isLoggedByDefault = 'failure' in outcome || 'inboxId' in outcome;
  const key = isLoggedByDefault && findJobKey(message.record.body);
  const fields = { ...describeMessage(message), ...(key && { key }), at: endedAt };
  switch (outcome.kind) {
    case 'done': {
      const duration = elapsed(startedAt, endedAt);
      if (!outcome.duplicate) return { ...fields, kind: 'message-done', duration };
      // A message that had no effect is reported in one of two ways:
      // - `message-duplicate` if the inbox, which records processed messages, already had its id (`inboxId`).
      // - `message-repeated` otherwise, for example if a consumer finds that it has already applied the event to its
      //   table.
      if (outcome.inboxId === undefined) return { ...fields, kind: 'message-repeated' };
      return { ...fields, kind: 'message-duplicate', duration, inboxId: outcome.inboxId };
    }
    case 'failed': {
      const { attempt, failure, failingFor, blocksGroup } = outcome;
      return { ...fields, kind: 'message-failed', attempt, failure, failingFor, blocksGroup };
    }
    case 'dead-lettered': {
      const { failure, attempt } = outcome;
      return { ...fields, kind: 'message-dead-lettered', failure, attempt };
    }
    case 'deferred':
    case 'not-started':
      return { ...fields, kind: `message-${outcome.kind}`, behind: outcome.behind };
    default:
      return assertNever(outcome);
  }
}

export function describeMessage(message: MessageInfo): Readonly<MessageFields> {
  const { id, groupId, sequenceNumber, record } = message;
  return { queue: record.eventSourceARN, groupId, messageId: id, sequenceNumber };
}

/** Runs the processing of a message, so that the observer can trace it. */
export function traceMessage(
  observe: Observer,
  message: MessageInfo,
  run: (trace?: TraceContext) => Promise<Outcome>,
): Promise<Outcome> {
  const { attempt, record } = message;
  return instrument(
    observe,
    () => ({ ...describeMessage(message), kind: 'message', attempt, record }),
    run,
  );
}
