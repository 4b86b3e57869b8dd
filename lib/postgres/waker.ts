import { fatal, isFailure } from '../core/failures/failure.ts';
import type { GroupId } from '../core/ids.ts';
import type { Backend } from '../core/ports/backend.ts';
import type { OutgoingMessage } from '../core/ports/sender.ts';
import { targets } from '../core/resources/resources.ts';
import { ignoreObserverErrors } from '../core/telemetry/instrument.ts';
import type { Instant } from '../core/time.ts';
import { seconds } from '../core/time.ts';
import { createEarlySend } from '../jobs/engine/early-send.ts';
import type { Send } from '../jobs/engine/send-batches.ts';
import type { Host } from './database.ts';

/**
 * The function of the PostgreSQL relay, and its queue. All wake-ups wait behind that of a crashed invocation, so the
 * visibility timeout is far below the usual six timeouts.
 */
export const postgresRelayLimits = { timeout: seconds(30), visibility: seconds(40) } as const;

/** All wake-ups have one group, so that SQS starts one relay at a time, which needs one connection. */
export const wakeUpGroup = 'relay' as GroupId;

/** Its deduplication id is the current second, so all processes together queue about one wake-up a second. */
export function createRelayWakeUp(now: Instant): OutgoingMessage {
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
  readonly #getHost: () => Pick<Host, 'backend' | 'isLocal'>;
  /** By backend, because `startLocal` replaces that. */
  readonly #senders = new WeakMap<Backend, Sender>();
  #hasWarned = false;

  constructor(getHost: () => Pick<Host, 'backend' | 'isLocal'>) {
    this.#getHost = getHost;
  }

  /**
   * Warns once if this process doesn't know the relay's queue. Its rows are still sent, by the relay's schedule.
   *
   * @throws Failure `relay-missing` in a test whose environment has no relay, since nothing would send its rows
   */
  checkRelay(): void {
    const { backend, isLocal } = this.#getHost();
    if (knowsRelay(backend)) return;
    if (isLocal)
      throw fatal(
        'relay-missing',
        'the open local environment has no relay for PostgreSQL, so this row would never be sent. Pass postgres to startLocal',
      );
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const reason = `this process can't wake the relay of postgres, so its rows wait for the next scheduled run. In a job, a queue or a consumer, add postgres to uses. For a function of your own, call lanekeeper.grantWake. With lanekeeper dev, load .lanekeeper/dev.env`;
    const observe = ignoreObserverErrors(backend.observe);
    observe({ kind: 'relay-missing', at: backend.clock.now(), reason });
  }

  /** Waits at most 500 ms, and never rejects. */
  async wake(): Promise<void> {
    const { backend } = this.#getHost();
    const sender = this.#senders.get(backend) ?? { send: createEarlySend(backend) };
    this.#senders.set(backend, sender);
    const wakeUp = createRelayWakeUp(backend.clock.now());
    if (sender.id !== wakeUp.id) {
      sender.id = wakeUp.id;
      sender.sending = sender.send(targets.postgres, wakeUp);
    }
    await sender.sending;
  }
}

function knowsRelay(backend: Backend): boolean {
  try {
    return backend.sender.knows(targets.postgres);
  } catch (error) {
    // A producer needs nothing but the database, so no mistake in the settings for AWS may fail its transaction.
    if (isFailure(error)) return false;
    throw error;
  }
}
