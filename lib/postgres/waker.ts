import type { GroupId } from '../core/ids.ts';
import { targets } from '../core/resources.ts';
import { createEarlySend } from '../jobs/client/early-send.ts';
import type { Send } from '../jobs/follow-up/send-batches.ts';
import type { Backend } from '../ports/backend.ts';

/** All wake-ups have one group, so that SQS starts one relay at a time, which needs one connection. */
export const wakeUpGroup = 'relay' as GroupId;

interface Sender {
  readonly send: Send;
  /** The latest wake-up. Further calls in its second wait for it, and send none of their own. */
  id?: string;
  sending?: Promise<unknown>;
}

/**
 * Tells the relay that the outbox has new rows.
 *
 * The deduplication id of a wake-up is the current second, so all processes together queue about one a second. The
 * relay makes up for the dropped ones by reading on for 2 seconds.
 */
export class Waker {
  readonly #getBackend: () => Backend;
  /** By backend, because `startLocal` replaces that. */
  readonly #senders = new WeakMap<Backend, Sender>();

  constructor(getBackend: () => Backend) {
    this.#getBackend = getBackend;
  }

  /** Waits at most 500 ms, and never rejects. */
  async wake(): Promise<void> {
    const backend = this.#getBackend();
    const sender = this.#senders.get(backend) ?? { send: createEarlySend(backend) };
    this.#senders.set(backend, sender);
    const id = `wake-${Math.floor(backend.clock.now() / 1_000)}`;
    if (sender.id !== id) {
      sender.id = id;
      sender.sending = sender.send(targets.postgres, { id, groupId: wakeUpGroup, body: '{}' });
    }
    await sender.sending;
  }
}
