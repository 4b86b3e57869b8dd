import { type CheckedAnswer, plainDone } from '../../batch/answers.ts';
import type { BatchHandler } from '../../batch/handle-batch.ts';
import type { MessageCode, MessageHandler, NotProcessed } from '../../batch/message-handler.ts';
import { chooseBlockedDelay } from '../../batch/retries/delays.ts';
import type { Message } from '../../batch/sqs-messages.ts';
import { type Envelope, isReplayForOthers } from '../../core/cloud-event.ts';
import { classifyError } from '../../core/failures/classify-error.ts';
import { isFailure } from '../../core/failures/failure.ts';
import type { InvocationScope } from '../../core/ports/invocation-scope.ts';
import type { JobEvent } from '../../jobs/definition/job-event.ts';
import type { Permissions } from '../../jobs/tables/uses.ts';
import type { DeliveryPolicy } from '../options.ts';
import { bindCode, type QueueContext } from '../queue-context.ts';
import { applyDelta } from './delta-projection.ts';
import { type EventSource, parseEventBody } from './event-source.ts';
import type { ProjectionContext, ProjectionDefinition, ProjectionResult } from './projection.ts';
import { applySnapshot } from './snapshot-projection.ts';

/** The resolved settings of a consumer, with its backend. */
export interface ConsumerPolicy {
  readonly name: string;
  readonly policy: DeliveryPolicy;
  readonly source: EventSource;
  readonly projections: readonly ProjectionDefinition[];
}

/** Passes events to the user's code. process-message.ts checks and writes the inbox. */
export function createCustomHandler(
  consumer: ConsumerPolicy,
  code: MessageCode<never, QueueContext>,
  permissions: Permissions,
): MessageHandler | BatchHandler {
  return {
    async parse(message: Message<string>) {
      const envelope = parseEventBody(message.body);
      if (consumer.source.selects(envelope.type) && !isReplayForOthers(consumer.name, envelope))
        return { ...message, body: await consumer.source.parse(envelope) };
      emitSkippedEvent(consumer, 'event-ignored', envelope);
      return undefined;
    },
    onDuplicate: ({ body }) => emitSkippedEvent(consumer, 'event-duplicate', body as JobEvent),
    ...bindCode(code, ({ body }) => body as never, consumer.policy.backend, permissions),
  };
}

/** Passes events to projections. They need no inbox, because the conditions of their writes stop duplicates. */
export function createProjectionHandler(consumer: ConsumerPolicy): MessageHandler {
  return {
    async parse(message) {
      const envelope = parseEventBody(message.body);
      if (!isReplayForOthers(consumer.name, envelope)) return { ...message, body: envelope };
      emitSkippedEvent(consumer, 'event-ignored', envelope);
      return undefined;
    },
    handle: ({ body }, context) => projectEvent(consumer, body as Envelope, context),
  };
}

/** Validates an event, applies it to all projections, and decides what happens to its message. */
async function projectEvent(
  consumer: ConsumerPolicy,
  envelope: Envelope,
  scope: InvocationScope,
): Promise<CheckedAnswer | NotProcessed> {
  // Invalid data throws here, before any projection has changed.
  if (consumer.source.selects(envelope.type)) await consumer.source.parse(envelope);

  const { results, errors } = await applyToAllProjections(consumer, envelope, scope);

  // A gap takes priority over errors, because an error could dead-letter this event and widen the gap. `redeliver`
  // keeps the message from using up `maxAttempts`. The outcome `failed` logs which events are missing.
  const failure = results.find((result) => result.kind === 'blocked')?.failure;
  if (failure !== undefined) {
    const delay = chooseBlockedDelay(consumer.policy.retry);
    return { kind: 'redeliver', outcome: { kind: 'failed', failure, delay } };
  }
  // The event is retried as long as that may help one of the projections.
  if (errors.length > 0) throw errors.find(isOutageError) ?? errors.find(isRetryable) ?? errors[0];

  // This check comes late, because a delta projection must see unknown events too, or it would take them for missing.
  if (isUnknownEvent(consumer, envelope)) {
    emitSkippedEvent(consumer, 'event-ignored', envelope);
    return { kind: 'skipped', outcome: { kind: 'done' } };
  }
  if (isDuplicateForAll(results))
    return { kind: 'skipped', outcome: { kind: 'done', duplicate: true } };
  return plainDone;
}

/** Each projection commits on its own, so an error in one doesn't keep the event from the others. */
async function applyToAllProjections(
  consumer: ConsumerPolicy,
  envelope: Envelope,
  scope: InvocationScope,
) {
  const { backend } = consumer.policy;
  const results: ProjectionResult[] = [];
  const errors: unknown[] = [];
  for (const projection of consumer.projections) {
    try {
      const result = await applyProjection({ backend, scope }, projection, envelope);
      results.push(result);
      if (result.kind === 'duplicate' || result.kind === 'stale')
        emitSkippedEvent(consumer, `event-${result.kind}`, envelope, projection.name);
    } catch (error) {
      errors.push(error);
    }
  }
  return { results, errors };
}

/** Applies an event to one projection. This is safe however often and in whatever order events arrive. */
export function applyProjection(
  context: ProjectionContext,
  projection: ProjectionDefinition,
  envelope: Envelope,
): Promise<ProjectionResult> {
  return projection.kind === 'snapshot'
    ? applySnapshot(context, projection, envelope)
    : applyDelta(context, projection, envelope);
}

function isOutageError(error: unknown): boolean {
  return classifyError(error).kind === 'outage';
}

function isRetryable(error: unknown): boolean {
  return !isFailure(error) || error.action !== 'give-up';
}

function isUnknownEvent(consumer: ConsumerPolicy, { type }: Envelope): boolean {
  return ![consumer, ...consumer.projections].some(({ source }) => source.selects(type));
}

function isDuplicateForAll(results: readonly ProjectionResult[]): boolean {
  const kinds = results.map((result) => result.kind);
  return kinds.includes('duplicate') && !kinds.includes('applied');
}

function emitSkippedEvent(
  consumer: ConsumerPolicy,
  kind: 'event-duplicate' | 'event-stale' | 'event-ignored',
  { id, type }: Pick<JobEvent, 'id' | 'type'>,
  projection?: string,
): void {
  const { clock, observe } = consumer.policy.backend;
  const fields = { consumer: consumer.name, event: id, type, ...(projection && { projection }) };
  observe({ kind, at: clock.now(), ...fields });
}
