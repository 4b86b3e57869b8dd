import { transient } from '../core/failures/failure.ts';
import type { EntryResult } from '../core/ports/receiver.ts';

/** SQS takes and returns up to 10 messages in one request. */
export const maxMessagesPerRequest = 10;

interface BatcherSettings<Entry> {
  send(entries: readonly Entry[]): Promise<readonly EntryResult[]>;
  /** Adjacent entries of one group share a request. @default no entry has a group */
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
 * Sends an entry at once if no request is under way, and otherwise collects entries for the next one.
 *
 * An entry that failed keeps its place. So an outage doesn't leave a message in its queue after a later one was
 * deleted.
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
    // Entries that are added at this same moment join the first request.
    await Promise.resolve();
    while (this.#pending.length > 0) {
      const batch = this.#pending.splice(0, this.#countNextEntries());
      const results = await this.#send(batch.map(({ entry }) => entry));
      const retries: PendingEntry<Entry>[] = [];
      for (const [index, pending] of batch.entries()) {
        const result = results[index] ?? 'outage';
        if (result === 'outage' && pending.shouldRetry()) retries.push(pending);
        else pending.resolve(result);
      }
      this.#pending.unshift(...retries);
      if (retries.length > 0) await this.#settings.waitBeforeRetry();
    }
    this.#isSending = false;
  }

  /** If a full request would end in the middle of a group, that group waits for the next one. */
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
        onError(transient('outage', 'SQS failed for some messages of a request'));
      if (results.includes('lost'))
        onError(
          transient(
            'message-lost',
            'SQS refused a receipt handle, so its message may be delivered again',
          ),
        );
      return results;
    } catch (error) {
      onError(error);
      return [];
    }
  }
}
