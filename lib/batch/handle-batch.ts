/*
 * `handleBatch` takes several messages, but retries, the inbox and dead letters concern one message at a time. So each
 * message takes the usual path, on which this file stands in for the user's `handle`:
 *
 * 1. The first message, the *head*, calls `handleBatch` for itself and for other messages. On a FIFO queue these are
 *    the later messages of its group (`GroupBatch`). On a standard queue they are the rest of the batch
 *    (`createStandardCall`).
 * 2. We keep the results. Each message takes its own when its turn comes, and is then committed or retried as usual.
 * 3. A message has no result if it was left out, if its result was dropped, or if the returned list ends before it. If
 *    it still has to run, it makes a new call: on a FIFO queue as the new head, and on a standard queue alone.
 *
 * | If a message                      | On a FIFO queue                    | On a standard queue                     |
 * |-----------------------------------|------------------------------------|-----------------------------------------|
 * | was received before               | the call has only those before it  | it is left out                          |
 * | can't be parsed                   | the call has only those before it  | it is left out                          |
 * | is a duplicate or ignored         | it is left out                     | it is left out                          |
 * | repeats an inbox id of the call   | it is left out                     | it returns to the queue for a second    |
 * | fails, is delayed or can't commit | the later results are dropped      | the other results count                 |
 *
 * A message that was received before always runs alone. Later results are dropped because they may build on the failed
 * message. If it becomes a dead letter, the rest of its group shares a new call. If it returns to the queue, the rest
 * returns with it. The rest also returns behind a message that has ended, if the inbox can't record that.
 *
 * If a call for several messages fails as a whole, none of them loses an attempt, on either kind of queue:
 *
 * - If it throws, we don't know who is at fault. So each message is called alone, still in this invocation.
 * - If its error has a `retryAfter`, they all return to the queue instead. Each waits that long, or behind its head.
 * - If its time runs out, they all return to the queue. They have then been received before, so each runs alone.
 *
 * An error or a timeout of a message that runs alone counts as it would with `handle`. No call starts after the
 * deadline, but the results of one that has ended in time are all still committed.
 */

import type { SQSRecord } from 'aws-lambda';
import { type ClassifyError, classifyError } from '../core/failures/classify-error.ts';
import { Failure } from '../core/failures/failure.ts';
import { findClock } from '../core/invocation/context-ports.ts';
import { hasTimeLeft, type MessageContext } from '../core/invocation/handler-context.ts';
import type { Observer } from '../core/ports/backend.ts';
import type { Clock } from '../core/ports/clock.ts';
import { durations } from '../core/resources/resources.ts';
import { ignoreObserverErrors } from '../core/telemetry/instrument.ts';
import { min, seconds } from '../core/time.ts';
import { type CheckedAnswer, retryLater } from './answers.ts';
import type { MessageHandler } from './message-handler.ts';
import type { Outcome } from './outcome.ts';
import { type BatchResult, requireBatchResults } from './returned-values.ts';
import { type HandledMessage, SharedCall } from './shared-call.ts';
import type { ProcessMessage } from './sqs-handler.ts';
import { isFifoRecord, type Message, readReceiveCount } from './sqs-messages.ts';
import { describeMessage } from './telemetry.ts';

/** The user's code, if it takes several messages together. */
export interface BatchHandler extends Pick<MessageHandler, 'onDuplicate'> {
  parse(message: Message<string>): Promise<Message<unknown> | undefined>;
  handleBatch(messages: readonly Message<unknown>[], context: MessageContext): Promise<unknown>;
}

interface Invocation {
  readonly handler: BatchHandler;
  readonly batch: readonly Message<string>[];
  readonly observe: Observer;
  /** @default that of the Lambda context */
  readonly clock?: Clock;
  readonly classify?: ClassifyError | undefined;
  /** Keeps duplicates out of the calls. @default no message is a duplicate */
  readonly inbox?: InboxCheck | undefined;
}

interface InboxCheck {
  /** Two messages with the same id are duplicates. */
  findId(message: Message<unknown>): string;
  /** Reads whether the message was processed before. */
  isDuplicate(message: Message<unknown>): Promise<boolean>;
}

/** Lets the processor of single messages run a {@link BatchHandler}, for one invocation. */
export function createBatchProcessor(
  invocation: Invocation,
  createProcessor: (handler: MessageHandler) => ProcessMessage,
): ProcessMessage {
  const groups = new Map<string, GroupBatch>();
  for (const message of invocation.batch) getGroup(message).messages.push(message);

  function getGroup({ groupId }: Message<unknown>): GroupBatch {
    const group = groups.get(groupId) ?? new GroupBatch(invocation);
    groups.set(groupId, group);
    return group;
  }

  const standardCall = createStandardCall(invocation);
  const processOne = createProcessor({
    ...invocation.handler,
    async parse(message, context) {
      // On a standard queue, `handleBatch` runs here already. Each message is a group by itself, which keeps its
      // result. For a message of a FIFO queue, `join` does nothing.
      const handled = await standardCall.join(message, context);
      if (handled) getGroup(message).results.set(message.record, handled);
      return getGroup(message).parse(message);
    },
    hasResult: (message) => getGroup(message).results.has(message.record),
    handle: (message, context) => getGroup(message).handle(message, context),
  });
  const process: ProcessMessage = async (message, context) => {
    context.worker?.requestWholeGroups();
    const group = getGroup(message);
    // A message that shares a call with others is not to blame if the time runs out. So it counts as one that started
    // late (retries/retry-verdict.ts), and the error of its timeout names `batchSize`.
    const isShared = standardCall.isShared(message) || group.listLaterMessages(message).length > 0;
    const isLateStart = context.isLateStart || isShared;
    const sharesInvocation = () => context.sharesInvocation() || (isShared && !context.worker);
    const outcome = await processOne(message, { ...context, isLateStart, sharesInvocation });
    group.endMessage(message, outcome);
    return outcome;
  };
  // While its group has results left, a message runs even after the deadline, or finished work would be repeated.
  const hasStarted = (message: Message<string>) =>
    getGroup(message).results.size > 0 || standardCall.hasStarted(message);
  return Object.assign(process, { hasStarted });
}

/** The messages of one group in one invocation. A record identifies a message before and after parsing. */
class GroupBatch {
  readonly messages: Message<string>[] = [];
  /** The results of the latest call, for the messages that have not ended yet. */
  readonly results = new Map<SQSRecord, HandledMessage<Message<unknown>>>();
  readonly #invocation: Invocation;
  /** Parsed messages that the user's code has not seen. It may change a body, so a second call parses it again. */
  readonly #parsed = new WeakMap<SQSRecord, Message<unknown> | undefined>();
  /** Set once a call for several messages has thrown. */
  #callsOneByOne = false;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  /** Remembers its result, because the user's `parse` may send requests. After an error, it tries again. */
  async parse(message: Message<string>): Promise<Message<unknown> | undefined> {
    const { record } = message;
    const handled = this.results.get(record);
    if (handled) return handled.message;
    if (!this.#parsed.has(record))
      this.#parsed.set(record, await this.#invocation.handler.parse(message));
    return this.#parsed.get(record);
  }

  /** Returns a message's answer or throws its error, as the user's `handle` would. */
  async handle(message: Message<unknown>, context: MessageContext): Promise<CheckedAnswer> {
    const result =
      this.results.get(message.record)?.result ?? (await this.#callOrSplit(message, context));
    if (result.kind === 'threw') throw result.error;
    return result;
  }

  /**
   * Later results may build on this message's result, so they count only if it has taken effect. It hasn't if the
   * commit found that another worker had processed the message meanwhile. A duplicate that the call left out does no
   * harm.
   */
  endMessage({ record }: Message<string>, outcome: Outcome): void {
    const hadResult = this.results.delete(record);
    if (outcome.kind !== 'done' || (hadResult && outcome.duplicate)) this.results.clear();
  }

  /** Returns the messages that may share a call with this one. */
  listLaterMessages({ record }: Message<unknown>): readonly Message<string>[] {
    if (this.#callsOneByOne) return [];
    const start = this.messages.findIndex((message) => message.record === record);
    // The search begins at the head, so the list is empty for a head that must run alone.
    const end = this.messages.findIndex((message, index) => index >= start && !canShare(message));
    return this.messages.slice(start + 1, end === -1 ? undefined : end);
  }

  /** A call that throws doesn't show which message is at fault, so from then on each gets a call of its own. */
  async #callOrSplit(head: Message<unknown>, context: MessageContext): Promise<BatchResult> {
    const messages = await this.#collectMessages(head);
    try {
      return await this.#call(messages, context);
    } catch (error) {
      if (messages.length === 1) throw error;
      this.#callsOneByOne = true;
      const answer = handleFailedCall(
        this.#invocation,
        head,
        { error, size: messages.length },
        context,
      );
      if (answer) return answer;
      // The call may have changed the head's body, so it is parsed again.
      const unchanged = await this.parse({ ...head, body: head.record.body });
      return this.#call([unchanged ?? head], context);
    }
  }

  /** Leaves out duplicates and ignored events. Stops at a message that can't be read, so that none overtakes it. */
  async #collectMessages(head: Message<unknown>): Promise<readonly Message<unknown>[]> {
    const { inbox } = this.#invocation;
    const reads = this.listLaterMessages(head).map(async (laterMessage) => {
      const message = await this.parse(laterMessage);
      return message && (await inbox?.isDuplicate(message)) ? undefined : message;
    });
    const identify = (message: Message<unknown>) => inbox?.findId(message) ?? message.id;
    const messages = new Map([[identify(head), head]]);
    for (const read of await Promise.allSettled(reads)) {
      if (read.status === 'rejected') break;
      const message = read.value;
      if (message && !messages.has(identify(message))) messages.set(identify(message), message);
    }
    return [...messages.values()];
  }

  /** Calls the user's code, keeps the results, and returns the first. */
  async #call(
    messages: readonly Message<unknown>[],
    context: MessageContext,
  ): Promise<BatchResult> {
    if (!hasTimeLeft(context)) throw noTimeForBatchFailure();
    for (const { record } of messages) this.#parsed.delete(record);
    // The user's code gets a copy, because it may empty the list while it works.
    const returned = await this.#invocation.handler.handleBatch([...messages], context);
    const results = requireBatchResults(returned, messages.length);
    this.results.clear();
    for (const [index, message] of messages.entries()) {
      const result = results[index];
      if (result) this.results.set(message.record, { message, result });
    }
    return results[0] as BatchResult;
  }
}

/** Creates the call for the messages of a standard queue. Those of a FIFO queue never take part. */
function createStandardCall(invocation: Invocation) {
  const { handler, batch, inbox } = invocation;
  const sharable = batch.filter((message) => !isFifoRecord(message.record) && canShare(message));
  const byRecord = new Map(sharable.map((message) => [message.record, message]));
  const inboxIds = new Set<string>();
  const postponedDuplicates = new Map<SQSRecord, HandledMessage<Message<unknown>>>();
  const call = new SharedCall<SQSRecord, Message<unknown>>({
    records: [...byRecord.keys()],
    async parse(record) {
      const message = await handler.parse(byRecord.get(record) as Message<string>);
      return message && (await inbox?.isDuplicate(message)) ? undefined : message;
    },
    mayJoin(record, message) {
      if (message === undefined || inbox === undefined) return true;
      const id = inbox.findId(message);
      // If two messages have the same inbox id, the second returns to the queue. By its next receive, the inbox shows
      // whether the first is done.
      if (inboxIds.has(id))
        postponedDuplicates.set(record, { message, result: retryLater({ after: seconds(1) }) });
      inboxIds.add(id);
      return !postponedDuplicates.has(record);
    },
    handleBatch: (messages, context) => handler.handleBatch(messages, context),
    onError: (error, record, size, context) =>
      handleFailedCall(
        invocation,
        byRecord.get(record) as Message<string>,
        { error, size },
        context,
      ),
  });
  return {
    join: async ({ record }: Message<string>, context: MessageContext) =>
      (await call.join(record, context)) ?? postponedDuplicates.get(record),
    isShared: ({ record }: Message<string>) => byRecord.size > 1 && byRecord.has(record),
    hasStarted: ({ record }: Message<string>) => call.hasStarted(record),
  };
}

/** Reports that a call for several messages threw. Returns their answer if the error asks for a delay. */
function handleFailedCall(
  { observe, clock, classify }: Invocation,
  head: Message<unknown>,
  { error, size }: { readonly error: unknown; readonly size: number },
  context: MessageContext,
): BatchResult | undefined {
  const { failure } = classifyError(error, classify);
  const at = (clock ?? findClock(context.lambdaContext)).now();
  ignoreObserverErrors(observe)({
    ...describeMessage(head),
    kind: 'batch-split',
    at,
    size,
    failure,
  });
  if (!failure.retryAfter) return undefined;
  return retryLater({ after: min(failure.retryAfter, durations.maxVisibilityTimeout) });
}

/**
 * A redelivered message runs alone, so that a timeout or a crash is counted against the message that caused it. A body
 * that a middleware has parsed stays out of the call too, because sqs-handler.ts will refuse it.
 */
const canShare = (message: Message<string>): boolean =>
  readReceiveCount(message.record) === 1 && typeof message.body === 'string';

const noTimeForBatchFailure = (): Failure =>
  new Failure('deadline', 'no time was left to call handleBatch, so the message is redelivered', {
    action: 'retry-uncounted',
  });
