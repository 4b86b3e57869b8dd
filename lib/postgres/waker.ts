import type { GroupId } from '../core/ids.ts';
import { targets } from '../core/resources.ts';
import type { Instant } from '../core/time.ts';
import { createEarlySend } from '../jobs/client/early-send.ts';
import type { Send } from '../jobs/follow-up/send-batches.ts';
import type { Backend } from '../ports/backend.ts';
import type { OutgoingMessage } from '../ports/sender.ts';

/** All wake-ups have one group, so that SQS starts one relay at a time, which needs one connection. */
export const wakeUpGroup = 'relay' as GroupId;

/** Its deduplication id is the current second, so all processes together queue about one wake-up a second. */
export function createWakeUp(now: Instant): OutgoingMessage {
  return { id: `wake-${Math.floor(now / 1_000)}`, groupId: wakeUpGroup, body: '{}', isEarly: true };
}

interface Sender {
  readonly send: Send;
  /** The latest wake-up. Further calls in its second wait for it, and send none of their own. */
  id?: string;
  sending?: Promise<unknown>;
}

/**
 * Tells the relay that the outbox has new rows.
 *
 * The relay reads on for 2 seconds after each wake-up. Otherwise a row could wait for the schedule:
 * 1. Producer A commits and sends a wake-up. The relay sends A's row, finds the outbox empty, and stops.
 * 2. Producer B commits in the same second, so its wake-up has the same deduplication id.
 * 3. SQS drops that wake-up, and nobody reads B's row.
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
    const wakeUp = createWakeUp(backend.clock.now());
    if (sender.id !== wakeUp.id) {
      sender.id = wakeUp.id;
      sender.sending = sender.send(targets.postgres, wakeUp);
    }
    await sender.sending;
  }
}
