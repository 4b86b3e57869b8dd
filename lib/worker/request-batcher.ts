/*
 * Combines single changes to SQS messages into batch requests, for a worker that runs in a container. Each queue has
 * one batcher for deleting messages, and one for changing their visibility timeouts.
 *
 * An *entry* is the change to one message. Its result is `done`, `lost` if SQS has refused the message's receipt
 * handle, or `outage` if the entry has failed but can be sent again.
 */

import { transient } from '../core/failures/failure.ts';
import type { EntryResult } from '../core/ports/receiver.ts';
import { maxMessagesPerRequest } from '../core/resources/queue-limits.ts';

interface BatcherSettings<Entry> {
  send(entries: readonly Entry[]): Promise<readonly EntryResult[]>;
  /**
   * Returns the id of an entry's FIFO message group, so that we can keep adjacent entries of a group in one request.
   * LocalStack lets a group's messages overtake each other if their visibility timeouts differ. On an emulator, `send`
   * therefore gives them all the same timeout, which it can only do within one request.
   */
  findGroup?(entry: Entry): string | undefined;
  onError(error: unknown): void;
  waitBeforeRetry(): Promise<void>;
}

interface PendingEntry<Entry> {
  readonly entry: Entry;
  shouldRetry(): boolean;
  resolve(result: EntryResult): void;
}

/**
 * Sends one request at a time, and meanwhile collects the entries for the next request.
 *
 * A failed entry is retried before the entries that are still waiting. Otherwise an outage could leave a message in its
 * queue after a later message of its group was deleted, and the earlier message would then run again out of order.
 */
export class RequestBatcher<Entry> {
  readonly #settings: BatcherSettings<Entry>;
  readonly #pending: PendingEntry<Entry>[] = [];
  #isSending = false;

  constructor(settings: BatcherSettings<Entry>) {
    this.#settings = settings;
  }

  /** Sends the entry until SQS answers or `shouldRetry` returns false. Never rejects. */
  add(entry: Entry, shouldRetry: () => boolean): Promise<EntryResult> {
    return new Promise((resolve) => {
      this.#pending.push({ entry, shouldRetry, resolve });
      if (!this.#isSending) void this.#sendAll();
    });
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    // Yield once, so that other entries that are added in the same tick can join the first request.
    await Promise.resolve();
    while (this.#pending.length > 0) {
      const batch = this.#pending.splice(0, this.#countNextEntries());
      const results = await this.#send(batch.map(({ entry }) => entry));
      const retries: PendingEntry<Entry>[] = [];
      for (const [index, pending] of batch.entries()) {
        // If the whole request has failed, there are no results.
        const result = results[index] ?? 'outage';
        if (result === 'outage' && pending.shouldRetry()) retries.push(pending);
        else pending.resolve(result);
      }
      this.#pending.unshift(...retries);
      if (retries.length > 0) await this.#settings.waitBeforeRetry();
    }
    this.#isSending = false;
  }

  /**
   * Returns how many entries the next request may take. That is normally 10, but we avoid splitting a group. If entries
   * 9 to 11 belong to one group, for example, we take only 8. A group of more than 10 entries has to be split.
   */
  #countNextEntries(): number {
    const groups = this.#pending
      .slice(0, maxMessagesPerRequest + 1)
      .map(({ entry }) => this.#settings.findGroup?.(entry));
    const cutGroup = groups[maxMessagesPerRequest];
    const start = cutGroup === undefined ? 0 : groups.indexOf(cutGroup);
    return start > 0 ? start : maxMessagesPerRequest;
  }

  async #send(entries: readonly Entry[]): Promise<readonly EntryResult[]> {
    const { send, onError } = this.#settings;
    try {
      const results = await send(entries);
      if (results.includes('outage'))
        onError(
          transient(
            'outage',
            'SQS failed to delete some messages, or to change their visibility timeout. Unless the worker can repeat the request in time, SQS will deliver those messages again',
          ),
        );
      if (results.includes('lost'))
        onError(
          transient(
            'message-lost',
            'the worker could not delete a message or change its visibility timeout, because SQS refused the receipt handle, which has probably expired. The message may be delivered again, so its handler must be safe to repeat',
          ),
        );
      return results;
    } catch (error) {
      onError(error);
      return [];
    }
  }
}
