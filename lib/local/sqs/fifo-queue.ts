import type { SQSRecord } from 'aws-lambda';
import type { Clock, Random } from '../../core/ports/clock.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { deadLetterIdPrefix } from '../../core/stored/message-ids.ts';
import { addDuration, type Duration, days, type Instant, zero } from '../../core/time.ts';
import { compareUtf8 } from '../../core/values/compare-utf8.ts';
import { SortedList } from '../sorted-list.ts';
import {
  createSqsRecord,
  DeduplicationWindow,
  type MessageGroup,
  MessageGroups,
  type MessageInput,
  type StoredMessage,
  validateMessage,
} from './queue-messages.ts';

export interface MemoryQueueSettings {
  /** A name that ends in `.fifo` creates a FIFO queue. A standard queue neither orders nor deduplicates. */
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly visibilityTimeout: Duration;
  /** The receive that would exceed `maxReceiveCount` moves the message to `deadLetters` instead. */
  readonly redrive?: { readonly deadLetters: MemoryQueue; readonly maxReceiveCount: number };
}

/** A message that has left its queue. */
interface FinishedMessage {
  readonly message: Readonly<StoredMessage>;
  readonly finishedAt: Instant;
  readonly isDeadLetter: boolean;
}

const maxFinished = 10;

/** The longest retention that SQS allows. */
const retention = days(14);

/**
 * An SQS queue in memory for tests, with message groups, visibility timeouts, deduplication and a dead-letter queue.
 * A message is *hidden* while it is delayed or in flight. In a FIFO queue, it then blocks the rest of its group.
 */
export class MemoryQueue {
  readonly name: string;
  readonly arn: string;
  readonly isFifo: boolean;
  readonly maxReceiveCount: number;
  readonly visibilityTimeout: Duration;
  readonly #settings: MemoryQueueSettings;
  /** By message id, in order of arrival. */
  readonly #messages = new Map<string, StoredMessage>();
  readonly #groups = new MessageGroups((message) => this.#isVisible(message));
  /** The hidden messages, sorted by the time at which they become visible. */
  readonly #hidden = new SortedList<StoredMessage>(
    (a, b) => a.visibleAt - b.visibleAt || compareUtf8(a.sequenceNumber, b.sequenceNumber),
  );
  readonly #deduplication: DeduplicationWindow;
  readonly #listeners = new Set<() => void>();
  /** An alarm (a timer) notifies the listeners when a message becomes visible. These cancel it, by message id. */
  readonly #cancelAlarms = new Map<string, () => void>();
  readonly #finished: FinishedMessage[] = [];
  /** In a dead-letter queue, the deduplication ids of the dead letters whose original messages aren't deleted yet. */
  readonly #newDeadLetters = new Set<string>();
  #lastSequence = 0;
  #isPaused = false;
  /** No message's retention began before this time, so most receives can skip the search for expired messages. */
  #oldestRetainedSince = Number.POSITIVE_INFINITY;

  constructor(settings: MemoryQueueSettings) {
    this.name = settings.name;
    this.arn = `arn:aws:sqs:local:000000000000:${settings.name}`;
    this.isFifo = settings.name.endsWith('.fifo');
    this.maxReceiveCount = settings.redrive?.maxReceiveCount ?? Number.POSITIVE_INFINITY;
    this.visibilityTimeout = settings.visibilityTimeout;
    this.#settings = settings;
    this.#deduplication = new DeduplicationWindow(settings.clock);
  }

  /**
   * A FIFO queue drops a duplicate, and returns the original message's id for it.
   *
   * @throws Failure if SQS would refuse the message
   */
  send(message: MessageInput): { readonly messageId: string } {
    validateMessage(message, this.isFifo);
    if (message.dedupId.startsWith(deadLetterIdPrefix)) this.#newDeadLetters.add(message.dedupId);
    const originalId = this.#deduplication.findOriginal(message);
    if (originalId !== undefined) return { messageId: originalId };
    const { clock, random } = this.#settings;
    const id = random.ulid();
    if (this.isFifo) this.#deduplication.add(message, id);
    const sentAt = clock.now();
    this.#append({ ...message, id, receiveCount: 0, sentAt, retainedSince: sentAt });
    return { messageId: id };
  }

  /** Takes up to `limit` messages from the heads of the groups, and hides them for `timeout`. */
  receive(limit: number, timeout: Duration = this.visibilityTimeout): readonly SQSRecord[] {
    if (this.#isPaused) return [];
    this.#removeExpired();
    this.#revealMessages();
    const messages: StoredMessage[] = [];
    for (const group of this.#groups.inRandomOrder(this.#settings.random)) {
      messages.push(...this.#receiveFromGroup(group, limit - messages.length, timeout));
      if (messages.length === limit) break;
    }
    return messages.map((message) => createSqsRecord(message, this.arn, this.isFifo));
  }

  /**
   * Returns `expired` if the handle isn't from the message's latest receive. In a FIFO queue, a handle also expires
   * when the visibility timeout ends.
   */
  delete(receiptHandle: string): 'deleted' | 'expired' {
    const message = this.#findByHandle(receiptHandle);
    if (message === undefined || (this.isFifo && this.#isVisible(message))) return 'expired';
    // A handler that gives up on a message sends a dead letter first, and then lets the message be deleted.
    const deadLetters = this.#settings.redrive?.deadLetters;
    const isDeadLetter = deadLetters
      ? deadLetters.#newDeadLetters.delete(deadLetterIdPrefix + message.id)
      : false;
    this.#finish(message, isDeadLetter);
    this.#notifyListeners();
    return 'deleted';
  }

  /** The timeout counts from now, and must end within 12 hours of the receive. */
  changeVisibility(receiptHandle: string, timeout: Duration): 'hidden' | 'lost' {
    const message = this.#findByHandle(receiptHandle);
    if (message?.receivedAt === undefined || this.#isVisible(message)) return 'lost';
    const visibleAt = addDuration(this.#settings.clock.now(), timeout);
    if (visibleAt > addDuration(message.receivedAt, durations.maxVisibilityTimeout)) return 'lost';
    this.#setVisibleAt(message, visibleAt);
    return 'hidden';
  }

  /** Removes and returns a message, even if it is in flight. */
  remove(id: string): Readonly<StoredMessage> | undefined {
    const message = this.#messages.get(id);
    if (message === undefined) return undefined;
    this.#messages.delete(id);
    this.#hidden.delete(message);
    this.#groups.delete(this.#getGroupKey(message), message);
    this.#cancelAlarms.get(id)?.();
    this.#cancelAlarms.delete(id);
    return message;
  }

  /** Takes over a message from another queue, with its id and `sentAt`. A FIFO queue restarts the retention period. */
  acceptRedrive(message: StoredMessage): void {
    const { id, body, group, attributes, traceHeader, receiveCount, sentAt } = message;
    const retainedSince = this.isFifo ? this.#settings.clock.now() : sentAt;
    const content = {
      body,
      group,
      ...(attributes && { attributes }),
      ...(traceHeader && { traceHeader }),
    };
    this.#append({ ...content, id, dedupId: id, receiveCount, sentAt, retainedSince });
  }

  /** Returns all messages in order, including those in flight. */
  messages(): readonly Readonly<StoredMessage>[] {
    this.#removeExpired();
    return [...this.#messages.values()];
  }

  /** Returns the last ten messages that were deleted or became dead letters, newest first, for the console of `dev`. */
  listFinished(): readonly FinishedMessage[] {
    return this.#finished.toReversed();
  }

  peek(id: string): Readonly<StoredMessage> | undefined {
    return this.#messages.get(id);
  }

  isEmpty(): boolean {
    return this.#messages.size === 0;
  }

  hasAvailableMessages(): boolean {
    this.#revealMessages();
    return !this.#isPaused && this.#groups.hasAvailable();
  }

  /** A paused queue delivers nothing. This is how we imitate disabling Lambda's event source mapping. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#notifyListeners();
  }

  isPaused(): boolean {
    return this.#isPaused;
  }

  /** Imitates SQS's `ApproximateNumberOfMessages`. A message counts even if a hidden message blocks its group. */
  countVisible(): number {
    this.#removeExpired();
    this.#revealMessages();
    return this.#messages.size - this.#hidden.size;
  }

  /** Calls the listener whenever a message may have become available. Returns a function that unsubscribes it. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    for (const cancel of this.#cancelAlarms.values()) cancel();
    this.#cancelAlarms.clear();
  }

  #append(fields: Omit<StoredMessage, 'sequenceNumber' | 'visibleAt'>): void {
    // A fixed length of 20 digits lets us compare sequence numbers as strings.
    const sequenceNumber = `1${String(++this.#lastSequence).padStart(19, '0')}`;
    const message = { ...fields, sequenceNumber, visibleAt: this.#settings.clock.now() };
    this.#messages.set(message.id, message);
    this.#groups.add(this.#getGroupKey(message), message);
    const { delay = zero } = message;
    if (delay > 0) this.#setVisibleAt(message, addDuration(message.visibleAt, delay));
    this.#oldestRetainedSince = Math.min(this.#oldestRetainedSince, message.retainedSince);
    this.#notifyListeners();
  }

  #finish(message: StoredMessage, isDeadLetter: boolean): void {
    this.remove(message.id);
    this.#finished.push({ message, finishedAt: this.#settings.clock.now(), isDeadLetter });
    if (this.#finished.length > maxFinished) this.#finished.shift();
  }

  /** In a standard queue, each message is a group of its own, so that none blocks another. */
  #getGroupKey({ group, id }: StoredMessage): string {
    return this.isFifo ? group : id;
  }

  #removeExpired(): void {
    const cutoff = this.#settings.clock.now() - retention;
    if (this.#oldestRetainedSince > cutoff) return;
    this.#oldestRetainedSince = Number.POSITIVE_INFINITY;
    const countBefore = this.#messages.size;
    for (const { id, retainedSince } of this.#messages.values()) {
      if (retainedSince <= cutoff) this.remove(id);
      else this.#oldestRetainedSince = Math.min(this.#oldestRetainedSince, retainedSince);
    }
    if (this.#messages.size < countBefore) this.#notifyListeners();
  }

  /** Takes the messages that have become visible out of `#hidden`, so that their groups are available again. */
  #revealMessages(): void {
    for (
      let next = this.#hidden.first();
      next && this.#isVisible(next);
      next = this.#hidden.first()
    ) {
      this.#hidden.delete(next);
      this.#groups.refresh(this.#getGroupKey(next));
    }
  }

  #receiveFromGroup(
    group: MessageGroup,
    limit: number,
    timeout: Duration,
  ): readonly StoredMessage[] {
    const { redrive } = this.#settings;
    const messages: StoredMessage[] = [];
    while (messages.length < limit) {
      const message = group.get(messages.length);
      if (message === undefined || !this.#isVisible(message)) break;
      if (redrive !== undefined && message.receiveCount >= redrive.maxReceiveCount) {
        this.#finish(message, true);
        redrive.deadLetters.acceptRedrive(message);
      } else {
        this.#markInFlight(message, timeout);
        messages.push(message);
      }
    }
    return messages;
  }

  #markInFlight(message: StoredMessage, timeout: Duration): void {
    const now = this.#settings.clock.now();
    message.receiveCount += 1;
    message.firstReceivedAt ??= now;
    message.receivedAt = now;
    message.receiptHandle = `${message.id}#${message.receiveCount}`;
    this.#setVisibleAt(message, addDuration(now, timeout));
  }

  #setVisibleAt(message: StoredMessage, time: Instant): void {
    this.#hidden.delete(message);
    message.visibleAt = time;
    this.#hidden.add(message);
    this.#groups.refresh(this.#getGroupKey(message));
    this.#cancelAlarms.get(message.id)?.();
    const cancel = this.#settings.clock.alarm(time, () => this.#notifyListeners());
    this.#cancelAlarms.set(message.id, cancel);
  }

  #findByHandle(receiptHandle: string): StoredMessage | undefined {
    const [id = ''] = receiptHandle.split('#', 1);
    const message = this.#messages.get(id);
    return message?.receiptHandle === receiptHandle ? message : undefined;
  }

  #isVisible({ visibleAt }: StoredMessage): boolean {
    return visibleAt <= this.#settings.clock.now();
  }

  #notifyListeners(): void {
    for (const listener of this.#listeners) listener();
  }
}
