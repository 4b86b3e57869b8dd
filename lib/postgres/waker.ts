/*
 * Methods such as `postgres.send` save a row in an outbox table in PostgreSQL. The *relay* is the built-in worker that
 * delivers those rows. This file starts the relay by sending a *wake-up*, an empty message, to the relay's FIFO queue.
 * A schedule also starts the relay regularly, so a lost wake-up only delays the rows.
 */

import { fatal, isFailure } from '../core/failures/failure.ts';
import type { Backend } from '../core/ports/backend.ts';
import type { OutgoingMessage } from '../core/ports/sender.ts';
import { wakeUpGroup } from '../core/stored/message-ids.ts';
import { targets } from '../core/stored/names.ts';
import { ignoreObserverErrors } from '../core/telemetry/instrument.ts';
import type { Instant } from '../core/time.ts';
import { seconds } from '../core/time.ts';
import { createEarlySend } from '../jobs/engine/early-send.ts';
import type { Send } from '../jobs/engine/send-batches.ts';
import type { Host } from './database.ts';

/**
 * The timeout of the relay's function, and the visibility timeout of its queue.
 *
 * AWS recommends a visibility timeout of six times the function's timeout, but ours is much shorter. If the relay
 * crashes, its wake-up blocks the message group, and so all later wake-ups, until the visibility timeout ends.
 */
export const postgresRelayLimits = { timeout: seconds(30), visibility: seconds(40) } as const;

/**
 * Builds a wake-up. Its deduplication id is the current second, so SQS keeps only about one wake-up a second, however
 * many processes send them.
 *
 * SQS may thus drop the wake-up for a row that is committed later in the same second, when the relay has already found
 * the outbox empty. To pick up such a row, the relay keeps polling for 2 seconds after each wake-up (see relay.ts).
 */
export function createRelayWakeUp(now: Instant): OutgoingMessage {
  // `isEarly` sends the message without an X-Ray header, so Lambda's recursive loop detection doesn't count it.
  return { id: `wake-${Math.floor(now / 1_000)}`, groupId: wakeUpGroup, body: '{}', isEarly: true };
}

interface Sender {
  readonly send: Send;
  /** The deduplication id of the latest wake-up, and the promise of its send. */
  id?: string;
  sending?: Promise<unknown>;
}

/** Tells the relay that the outbox has new rows. */
export class Waker {
  /** Returns the current backend. `isLocal` is true if a test has called `startLocal` without this database. */
  readonly #getHost: () => Pick<Host, 'backend' | 'isLocal'>;
  /** We keep a sender for each backend, because each call of `startLocal` brings a new backend. */
  readonly #senders = new WeakMap<Backend, Sender>();
  #hasWarned = false;

  constructor(getHost: () => Pick<Host, 'backend' | 'isLocal'>) {
    this.#getHost = getHost;
  }

  /**
   * Warns once if this process doesn't know the relay's queue. The rows then wait for the relay's next scheduled run.
   *
   * @throws Failure `relay-missing` in a test whose environment has no relay, since nothing would send its rows
   */
  checkRelay(): void {
    const { backend, isLocal } = this.#getHost();
    if (knowsRelay(backend)) return;
    if (isLocal)
      throw fatal(
        'relay-missing',
        'this message would never be sent, because startLocal was called without the setting "postgres". Pass the result of createPostgres, as in startLocal({ postgres })',
      );
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const reason = `messages in the PostgreSQL outbox will wait for the next scheduled run of the function that sends them, because this process can't wake that function. In a job, a queue or a consumer, add postgres to the setting "uses". For any other function, call grantWake in your CDK stack. With lanekeeper dev, load .lanekeeper/dev.env`;
    const observe = ignoreObserverErrors(backend.observe);
    observe({ kind: 'relay-missing', at: backend.clock.now(), reason });
  }

  /** Sends a wake-up. The sender from `createEarlySend` waits at most 500 ms for SQS, and never rejects. */
  async wake(): Promise<void> {
    const { backend } = this.#getHost();
    const sender = this.#senders.get(backend) ?? { send: createEarlySend(backend) };
    this.#senders.set(backend, sender);
    const wakeUp = createRelayWakeUp(backend.clock.now());
    // If we have already sent a wake-up in this second, we just wait for that send.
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
    // Reading `backend.sender` throws a `Failure` if lanekeeper's AWS settings are wrong. That must not fail the user's
    // transaction, because saving a row needs only the database.
    if (isFailure(error)) return false;
    throw error;
  }
}
