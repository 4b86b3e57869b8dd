import type { Failure } from '../core/failures/failure.ts';
import type { Duration } from '../core/time.ts';

/** How a message ended in this invocation. */
export type Outcome = AcknowledgedOutcome | UnacknowledgedOutcome;

/** SQS deletes the message. Its group continues, unless `stopsGroup` returns the later messages to the queue. */
export type AcknowledgedOutcome =
  | {
      readonly kind: 'done';
      /** The message had no effect, because it was processed before or its tenant is closed. */
      readonly duplicate?: true;
      /** The id by which an inbox has recognized the duplicate. */
      readonly inboxId?: string;
      readonly stopsGroup?: true;
    }
  /** The message is now stored in the dead-letter queue. */
  | {
      readonly kind: 'dead-lettered';
      readonly failure: Failure;
      readonly attempt: number;
      readonly stopsGroup?: true;
    };

/**
 * The message stays in its queue, and its group stops.
 *
 * SQS redelivers it after `delay`, or else after the queue's own visibility timeout. `behind` is the id of an
 * earlier message that stopped the group.
 */
export type UnacknowledgedOutcome =
  | {
      readonly kind: 'failed';
      readonly failure: Failure;
      readonly delay?: Duration;
      /** How many times the message has failed, if this failure was counted. */
      readonly attempt?: number | undefined;
      /** The time since its first failure, unless this is the first. */
      readonly failingFor?: Duration;
      /** Set if it has no attempts left, and stays because of `poison: 'block'`. */
      readonly blocksGroup?: true;
    }
  /** The message has to wait. That is no failure. */
  | {
      readonly kind: 'deferred';
      readonly delay?: Duration;
      readonly behind?: string | undefined;
    }
  /** The invocation had no time left for the message. */
  | { readonly kind: 'not-started'; readonly behind?: string };

/** A message without an outcome is never acknowledged. */
export function isAcknowledged(outcome: Outcome | undefined): outcome is AcknowledgedOutcome {
  return outcome?.kind === 'done' || outcome?.kind === 'dead-lettered';
}
