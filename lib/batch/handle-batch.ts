/*
 * Runs the user's `handleBatch` function, which processes several messages in one call.
 *
 * The rest of lanekeeper works on one message at a time. It calls `parse` and `handle`, and then commits, retries or
 * dead-letters that message. To reuse all of that, we provide our own `parse` and `handle`, which use `handleBatch`:
 *
 * 1. Suppose that a FIFO group has the messages A, B and C. When lanekeeper asks us to handle A, we call `handleBatch`
 *    with all three, keep their results, and return A's result. We call A the *head* of that call.
 * 2. When B's turn comes, our `handle` only returns the result that we have kept for B. The same goes for C.
 * 3. If we have no result for a message when its turn comes, we make a new call, with that message as the head.
 *
 * On a standard queue, each message is a group of its own. So there the first call covers the whole batch instead of
 * one group (see `createStandardCall`), and any further call has only one message.
 *
 * If a call for several messages throws or times out, we don't know which message is at fault, so none of them uses up
 * an attempt. We call `handleBatch` for each message alone instead, where a failure counts as it would with `handle`.
 * Those calls start immediately, or at the next delivery if the time ran out or the error has a `retryAfter`.
 */

import type { SQSRecord } from 'aws-lambda';
import { type ClassifyError, classifyError } from '../core/failures/classify-error.ts';
import { Failure } from '../core/failures/failure.ts';
import { findClock } from '../core/invocation/context-ports.ts';
import { hasTimeLeft, type MessageContext } from '../core/invocation/handler-context.ts';
import type { Observer } from '../core/ports/backend.ts';
import type { Clock } from '../core/ports/clock.ts';
import { durations } from '../core/resources/timeouts-and-sizes.ts';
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
  /** @default the clock that `findClock` returns for the Lambda context */
  readonly clock?: Clock;
  readonly classify?: ClassifyError | undefined;
  /** The *inbox* is the record of processed messages. We use it to keep duplicates out of the calls. */
  readonly inbox?: InboxCheck | undefined;
}

interface InboxCheck {
  /** Returns the message's id in the inbox. Two messages with the same id are duplicates. */
  findId(message: Message<unknown>): string;
  /** Reads whether the message was processed before. */
  isDuplicate(message: Message<unknown>): Promise<boolean>;
}

/**
 * Returns the function that processes each message of one invocation.
 *
 * lanekeeper checks the time before it calls `parse`, and again before it calls `handle`. If the time is up, it returns
 * the message to the queue, which would repeat any work that `handleBatch` has already done. So we provide a function
 * for each check that lets such a message pass: `hasStarted` for the first check, and `hasResult` for the second.
 *
 * @param createProcessor - builds the usual processing of single messages around the `handle` that we provide
 */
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
      // On a standard queue, `join` starts the call for the whole batch, or waits for it. On a FIFO queue, it does
      // nothing. We wait here instead of in `handle`, so that `hasResult` finds the result at the second time check.
      const handled = await standardCall.join(message, context);
      if (handled) getGroup(message).results.set(message.record, handled);
      return getGroup(message).parse(message);
    },
    hasResult: (message) => getGroup(message).results.has(message.record),
    handle: (message, context) => getGroup(message).handle(message, context),
  });
  const process: ProcessMessage = async (message, context) => {
    // `context.worker` exists only in a container, whose polling loop normally passes us one message at a time. We ask
    // it to pass several from now on, because otherwise each call would have only one message.
    context.worker?.requestWholeGroups();
    const group = getGroup(message);
    const sharesCall =
      standardCall.isShared(message) || group.listLaterMessages(message).length > 0;
    const outcome = await processOne(message, adjustTimeoutRules(context, sharesCall));
    group.endMessage(message, outcome);
    return outcome;
  };
  // While a group has results left, all of its messages pass the first time check. Suppose that a duplicate was left
  // out of the call, and so has no result. If it didn't pass, its group would stop, and lose the later results.
  const hasStarted = (message: Message<string>) =>
    getGroup(message).results.size > 0 || standardCall.hasStarted(message);
  return Object.assign(process, { hasStarted });
}

/** If a message shares a call with other messages, this changes how its timeout is treated. */
function adjustTimeoutRules(context: MessageContext, sharesCall: boolean): MessageContext {
  // `isLateStart` keeps a timeout from using up an attempt. We set it because any message of the call may be at fault.
  const isLateStart = context.isLateStart || sharesCall;
  // `sharesInvocation` makes the timeout's error suggest a lower `batchSize`. A container doesn't have that setting.
  const sharesInvocation = () => context.sharesInvocation() || (sharesCall && !context.worker);
  return { ...context, isLateStart, sharesInvocation };
}

/**
 * Makes the calls for one group in one invocation, and keeps their results. Its maps use the SQS record as the key,
 * because the record stays the same object when a message is parsed.
 */
class GroupBatch {
  readonly messages: Message<string>[] = [];
  /** The results of the latest call, for the messages that have not ended yet. */
  readonly results = new Map<SQSRecord, HandledMessage<Message<unknown>>>();
  readonly #invocation: Invocation;
  /**
   * Caches parsed messages until we pass them to `handleBatch`. That function may modify a body, so a message is parsed
   * again for any further call.
   */
  readonly #parsed = new WeakMap<SQSRecord, Message<unknown> | undefined>();
  /** Set once a call for several messages has thrown. From then on, each message gets a call of its own. */
  #callsOneByOne = false;

  constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  /** Parses a message, and caches the result, because the user's `parse` may send requests. Errors are not cached. */
  async parse(message: Message<string>): Promise<Message<unknown> | undefined> {
    const { record } = message;
    const handled = this.results.get(record);
    if (handled) return handled.message;
    if (!this.#parsed.has(record))
      this.#parsed.set(record, await this.#invocation.handler.parse(message));
    return this.#parsed.get(record);
  }

  /** Returns a message's result or throws its error, as the user's `handle` would. */
  async handle(message: Message<unknown>, context: MessageContext): Promise<CheckedAnswer> {
    const result =
      this.results.get(message.record)?.result ?? (await this.#callOrSplit(message, context));
    if (result.kind === 'threw') throw result.error;
    return result;
  }

  /**
   * Forgets the result of a message that has ended. If that result has not taken effect, we also drop the results of
   * the later messages, because they may build on it. This happens in two cases:
   * - The message has failed, has been delayed, or has become a dead letter.
   * - The message was part of the call, but another worker had processed it in the meantime, or it was dropped.
   */
  endMessage({ record }: Message<string>, outcome: Outcome): void {
    const hadResult = this.results.delete(record);
    if (outcome.kind !== 'done' || (hadResult && outcome.duplicate)) this.results.clear();
  }

  /** Returns the later messages that may share a call with this message, up to the first one that must run alone. */
  listLaterMessages({ record }: Message<unknown>): readonly Message<string>[] {
    if (this.#callsOneByOne) return [];
    const start = this.messages.findIndex((message) => message.record === record);
    // The search includes the given message, so the list is empty if that message must run alone itself.
    const end = this.messages.findIndex((message, index) => index >= start && !canShare(message));
    return this.messages.slice(start + 1, end === -1 ? undefined : end);
  }

  /** Calls `handleBatch` for the head and the later messages. If that throws, we postpone the head or try it alone. */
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

  /**
   * Parses the messages for a call. It leaves out duplicates, and messages that the handler ignores, for which `parse`
   * returns `undefined`. It stops at a message that can't be parsed or checked, so that no later message overtakes it.
   */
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

/**
 * Creates the one shared call for the messages of a standard queue. It leaves out duplicates, and messages that the
 * handler ignores or can't parse. A standard queue has no order, so one failed result doesn't affect the others.
 */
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
      // We only look for duplicates here. If `message` is `undefined`, `SharedCall` leaves the record out anyway.
      if (message === undefined || inbox === undefined) return true;
      const id = inbox.findId(message);
      // If two messages of the batch are duplicates of each other, the later one is left out, and is delivered again
      // after one second. At that delivery, the inbox shows whether the earlier one has succeeded.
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

/**
 * Reports that a call for several messages has thrown. If the error has a `retryAfter`, this returns a result that
 * sends the messages back to the queue for that long. Otherwise it returns `undefined`, and each message is tried
 * alone.
 */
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
 * Whether a message may share a call with others. A message that SQS has delivered before must run alone, so that a
 * timeout or a crash is counted against the message that causes it. We also leave out a message whose body is no longer
 * text because middleware has parsed it, since sqs-handler.ts will reject that message.
 */
const canShare = (message: Message<string>): boolean =>
  readReceiveCount(message.record) === 1 && typeof message.body === 'string';

const noTimeForBatchFailure = (): Failure =>
  new Failure(
    'deadline',
    "handleBatch was not called, because the handler had run out of time or was told to stop. The message will be retried. If this happens often, raise the handler's timeout",
    {
      action: 'retry-uncounted',
    },
  );
