import type { Outcome } from '../batch/run-batch.ts';
import { type Message, parseSqsRecord, readReceiveCount } from '../batch/sqs-messages.ts';
import { describeMessage, emitMessageOutcome } from '../batch/telemetry.ts';
import { assertNever } from '../core/assert-never.ts';
import { classifyError } from '../core/classify/classify-error.ts';
import { isOwnOutage } from '../core/classify/classify-own-error.ts';
import { type Failure, isFailure, permanent, transient } from '../core/failure.ts';
import { minutes } from '../core/time.ts';
import { findHandBackReason, hasTimeLeft, timeoutFailure } from '../invocation/handler-context.ts';
import { Pace } from '../invocation/pace.ts';
import { readText } from '../ports/bucket.ts';
import type { Write } from '../ports/store.ts';
import { tryCommit } from '../store/commit.ts';
import {
  deferredOutcome,
  findUncountedDelay,
  outageDelay,
  shortestDelay,
  supersededOutcome,
} from './backoff.ts';
import { type Completion, commitMessage } from './inbox.ts';
import {
  describeRow,
  type GroupState,
  groupKey,
  locateGroup,
  type ParkedMessage,
  parkedMessageKey,
  parseGroup,
  readFirstMessage,
  readGroup,
} from './parked-group.ts';
import type { Delivery, HandlerResult } from './process-message.ts';
import {
  buildDeleteRequestWrite,
  buildReleaseMessage,
  ignoreReleaseMessage,
  readReleaseRequest,
  type StoredRequest,
} from './release-request.ts';
import {
  buildClaimGroupWrite,
  buildDropMessageWrites,
  buildRemoveMessageWrites,
  buildReopenGroupWrites,
  buildSetAttemptsWrite,
  buildUpdateReasonWrite,
} from './release-writes.ts';

/** A release in progress. Its `message` is the one that names the request, not a parked message. */
interface Release extends Delivery {
  readonly request: StoredRequest;
  /** The group as this release claimed it. */
  readonly group: GroupState;
  /** Whether a message has left the group in this invocation. */
  readonly hasProgressed: boolean;
  /** Parses and handles a parked message in the same way as a message from the queue. */
  readonly runHandler: (delivery: Delivery) => Promise<HandlerResult>;
}

/** SQS redelivers the release message, and the next invocation goes on with the first message that is left. */
const continueLaterOutcome: Outcome = deferredOutcome(shortestDelay);

/**
 * Releases a parked group: claims it, processes its messages in order, and reopens it once none is left.
 *
 * The claim raises the group's epoch, a fencing token: an older release is *superseded*, and its writes are refused.
 * If a message fails again, the group stays parked, with the new reason.
 *
 * Every `Outcome` in this file is that of the release message. Parked messages are no longer in SQS.
 */
export async function releaseGroup(
  delivery: Delivery,
  requestId: string,
  runHandler: Release['runHandler'],
): Promise<Outcome> {
  const { backend, groupCache, hasMessagesTable, message } = delivery;
  if (!hasMessagesTable) return ignoreReleaseMessage(backend, message, 'no-table');
  const location = locateGroup(message);
  const request = await readReleaseRequest(backend.store, location, requestId);
  if (request === undefined) return ignoreReleaseMessage(backend, message, 'unknown-request');

  // From here on, the group's state changes.
  groupCache.delete(message.groupId);
  const group = await readGroup(backend.store, location);
  if (group.state === 'open' || group.parkedAt !== request.parkedAt) {
    await commit(delivery, [buildDeleteRequestWrite(group, request.id)]);
    return ignoreReleaseMessage(backend, message, 'already-released');
  }
  if (isRunningOutOfReceives(delivery)) return replaceReleaseMessage(delivery, request);

  const claim = await commit(delivery, [buildClaimGroupWrite(group)]);
  if (claim.kind === 'refused') return supersededOutcome;
  const claimedGroup = { ...group, epoch: group.epoch + 1 };
  return processParkedMessages({
    ...delivery,
    request,
    group: claimedGroup,
    runHandler,
    hasProgressed: false,
  });
}

/** Processes the messages until the request is fulfilled, a message fails, or the time is up. */
async function processParkedMessages(release: Release): Promise<Outcome> {
  const { backend, context, group, request } = release;
  const pace = new Pace(backend.clock);
  for (let hasProgressed = false; ; hasProgressed = true) {
    const parkedMessage = await readFirstMessage(backend.store, group);
    if (parkedMessage === undefined) return reopenGroup(release);
    if (!isRequested(request, parkedMessage)) return endRelease(release);
    if (!hasTimeLeft(context) || !pace.fitsInto(context.remaining())) return continueLaterOutcome;
    const result = await pace.measure(() =>
      processParkedMessage({ ...release, hasProgressed }, parkedMessage),
    );
    if (result !== 'removed') return result;
  }
}

const isRequested = (request: StoredRequest, { sequenceNumber }: ParkedMessage): boolean =>
  request.messages === 'all' || request.sequenceNumber === sequenceNumber;

/**
 * How long a release waits for a parked message that S3 can't find. In a new bucket that can last 15 minutes. After
 * that the object is gone, and waiting would only hold up an operator's request to drop the message.
 */
const longestWaitForRecord = minutes(20);

/** Processes or drops a message. Returns `removed` once it has left the group, or else how the release ends. */
async function processParkedMessage(
  release: Release,
  parkedMessage: ParkedMessage,
): Promise<'removed' | Outcome> {
  const { backend, request } = release;
  if (request.dropReason !== undefined)
    return dropMessage(release, parkedMessage, request.dropReason);
  const startedAt = backend.clock.now();
  const message = await loadMessage(release, parkedMessage);
  if (isFailure(message)) {
    const retry = { ...release.retry, maxUnavailable: longestWaitForRecord };
    return endReleaseAfterFailure({ ...release, retry }, parkedMessage, message);
  }
  const result = await release.runHandler({ ...release, message });
  // If other messages have used up the time, this one gets an invocation of its own before it counts as failed.
  if (ranOutOfSharedTime(release, result)) return continueLaterOutcome;
  switch (result.kind) {
    case 'redeliver':
      return result.outcome;
    case 'skipped':
      return removeMessage(release, parkedMessage);
    case 'threw':
      return endReleaseAfterFailure(release, parkedMessage, result.error);
    case 'timed-out':
      return endReleaseAfterFailure(release, parkedMessage, timeoutFailure());
    case 'done': {
      const end = await completeParkedMessage(release, parkedMessage, result);
      if (end === 'removed') emitMessageOutcome(backend, message, { kind: 'done' }, startedAt);
      return end;
    }
    default:
      return assertNever(result);
  }
}

const ranOutOfSharedTime = (
  { context, hasProgressed }: Release,
  { kind }: HandlerResult,
): boolean =>
  (context.isLateStart || hasProgressed || findHandBackReason(context) !== undefined) &&
  (kind === 'timed-out' || (kind === 'threw' && context.signal.aborted));

/** Restores the message as SQS delivered it, but for its receipt handle. Returns a failure if its record is lost. */
async function loadMessage(
  { backend, group }: Release,
  parkedMessage: ParkedMessage,
): Promise<Message<string> | Failure> {
  const { attempts, record = '', recordKey } = parkedMessage;
  try {
    const text = recordKey === undefined ? record : await readText(backend.bucket, recordKey);
    return { ...parseSqsRecord({ ...JSON.parse(text), receiptHandle: '' }), attempt: attempts + 1 };
  } catch (error) {
    if (isOwnOutage(error)) throw error;
    if (isFailure(error) && error.action === 'wait') return error;
    // The error is left out, because it can quote the body.
    return permanent(
      'parked-message-malformed',
      `the SQS record of ${describeRow(parkedMessageKey(group, parkedMessage))} can't be read. Repair it, or run "lanekeeper groups drop --first"`,
    );
  }
}

/** Commits the handler's writes in one transaction with the removal of the message. */
async function completeParkedMessage(
  release: Release,
  parkedMessage: ParkedMessage,
  completion: Completion,
): Promise<'removed' | Outcome> {
  const removal = buildRemoveMessageWrites(release.group, parkedMessage);
  const result = await commitMessage(release, { ...completion, removal });
  switch (result.kind) {
    case 'committed':
      await deleteRecord(release, parkedMessage);
      return 'removed';
    // The handler's writes are committed already, or the group has a newer release. The removal shows which.
    case 'duplicate':
    case 'superseded':
      return removeMessage(release, parkedMessage);
    case 'failed':
      return endReleaseAfterFailure(release, parkedMessage, result.failure);
    default:
      return assertNever(result);
  }
}

/** Removes a message that needs no processing, because it is a duplicate or the handler ignores it. */
async function removeMessage(
  release: Release,
  parkedMessage: ParkedMessage,
): Promise<'removed' | Outcome> {
  const writes = buildRemoveMessageWrites(release.group, parkedMessage);
  if (!(await commitRemoval(release, writes))) return supersededOutcome;
  await deleteRecord(release, parkedMessage);
  return 'removed';
}

/** Returns whether this release has removed the message. */
async function commitRemoval(release: Release, writes: readonly Write[]): Promise<boolean> {
  const { backend, group } = release;
  if ((await commit(release, writes)).kind === 'committed') return true;
  // Only this release removes messages at its epoch. So an earlier send succeeded, and its response was lost.
  return (await readGroup(backend.store, group)).epoch === group.epoch;
}

/** Deletes the record from S3 if it was too large for the row. If this fails, the object only costs storage. */
async function deleteRecord({ backend }: Delivery, { recordKey }: ParkedMessage): Promise<void> {
  if (recordKey !== undefined) await backend.bucket.delete(recordKey).catch(() => {});
}

/** Removes a message without processing it. Its record is kept with the operator's reason. */
async function dropMessage(
  release: Release,
  parkedMessage: ParkedMessage,
  dropReason: string,
): Promise<'removed' | Outcome> {
  const { clock, observe } = release.backend;
  const droppedAt = clock.now();
  const droppedMessage = { ...parkedMessage, dropReason, droppedAt };
  const writes = buildDropMessageWrites(release.group, droppedMessage);
  if (!(await commitRemoval(release, writes))) return supersededOutcome;
  const fields = describeParkedMessage(release, parkedMessage);
  observe({ ...fields, kind: 'message-dropped', at: droppedAt, reason: dropReason });
  return 'removed';
}

/**
 * Ends the release because a message failed again. The group stays parked, with the new reason.
 *
 * If it isn't the message's fault, for example in an outage, the reason stays, and SQS redelivers the request.
 */
async function endReleaseAfterFailure(
  release: Release,
  parkedMessage: ParkedMessage,
  error: unknown,
): Promise<Outcome> {
  const { backend, group, hasProgressed, message, retry } = release;
  const { kind, failure } = classifyError(error, retry.classify);
  // An outage directly after a success is new, however long ago the release message was first received.
  const delay =
    kind === 'outage' && hasProgressed
      ? outageDelay(backend, message, failure)
      : findUncountedDelay(release, { kind, failure });
  if (delay !== undefined) return { kind: 'failed', failure, delay };
  const attempt = parkedMessage.attempts + 1;
  const outcome = await endRelease(release, [
    buildUpdateReasonWrite(group, failure),
    buildSetAttemptsWrite(group, parkedMessage, attempt),
  ]);
  const fields = { ...describeParkedMessage(release, parkedMessage), at: backend.clock.now() };
  if (outcome.kind === 'done')
    backend.observe({ ...fields, kind: 'message-failed', attempt, failure });
  return outcome;
}

/** Deletes the request, together with any last writes. SQS then deletes its message. */
async function endRelease(release: Release, writes: readonly Write[] = []): Promise<Outcome> {
  const { group, request } = release;
  const { kind } = await commit(release, [...writes, buildDeleteRequestWrite(group, request.id)]);
  return kind === 'refused' ? supersededOutcome : { kind: 'done' };
}

/** Reopens the group, so that its next messages are processed again. */
async function reopenGroup(release: Release): Promise<Outcome> {
  const { backend, group } = release;
  const now = backend.clock.now();
  const update = await commit(release, buildReopenGroupWrites(group, now));
  if (update.kind === 'refused') {
    const current = parseGroup(group, update.row);
    if (current.epoch === group.epoch) return endWithInconsistentGroup(release, current);
    // If the group is open at the next epoch, this write has already succeeded, and only its response was lost.
    const isReopened = current.state === 'open' && current.epoch === group.epoch + 1;
    if (!isReopened) return supersededOutcome;
  }
  const { queue, groupId } = group;
  backend.observe({ kind: 'group-released', at: now, queue, groupId, parkedCount: 0 });
  return endRelease(release);
}

function endWithInconsistentGroup(release: Release, group: GroupState): Promise<Outcome> {
  const { backend, message } = release;
  const failure = permanent(
    'group-inconsistent',
    `group "${group.groupId}" counts ${group.parkedCount} parked messages, but none is stored. Subtract that number from parkedCount of ${describeRow(groupKey(group))}, and release the group again`,
  );
  emitMessageOutcome(backend, message, { kind: 'failed', failure });
  return endRelease(release, [buildUpdateReasonWrite(group, failure)]);
}

/**
 * Checks whether the release message has used three quarters of its receives, and must be replaced by a new one.
 *
 * Replacements must be rare, because Lambda stops a function that sends itself about 16 messages in a row (developer
 * guide, "Use Lambda recursive loop detection to prevent infinite loops"). 16 times 750 receives are enough for a full
 * group, even if each of its messages needs a whole invocation.
 */
function isRunningOutOfReceives({ context, message }: Delivery): boolean {
  return readReceiveCount(message.record) > Math.ceil(0.75 * context.maxReceiveCount);
}

async function replaceReleaseMessage(
  { backend, context, message }: Delivery,
  request: StoredRequest,
): Promise<Outcome> {
  const requestMessage = buildReleaseMessage(
    locateGroup(message),
    request.id,
    backend.random.ulid(),
  );
  const queueArn = message.record.eventSourceARN;
  const [result] = await backend.sender.send(queueArn, [requestMessage], context.invocationScope);
  if (result?.kind === 'sent') return { kind: 'done' };
  throw transient(
    'release-unsent',
    `SQS did not accept the message that continues the release of group "${message.groupId}", so the release will be tried again: ${result?.reason}`,
  );
}

const commit = ({ backend, context }: Delivery, writes: readonly Write[]) =>
  tryCommit(backend, writes, context.invocationScope);

/** Describes a parked message for telemetry. It has the same queue and group as the operator's request. */
const describeParkedMessage = (
  { message }: Delivery,
  { messageId, sequenceNumber }: ParkedMessage,
) => describeMessage({ ...message, id: messageId, sequenceNumber });
