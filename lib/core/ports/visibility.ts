import type { Duration } from '../time.ts';

/** Controls when SQS redelivers messages. */
export interface Visibility {
  /**
   * Sets the visibility timeouts of received messages, and returns their results in the same order.
   *
   * `hidden` means success. `lost` means that SQS refused the change, usually because the receipt handle has expired.
   * It may throw if the whole request fails, for example because a permission is missing.
   */
  changeVisibility(
    queueArn: string,
    changes: readonly VisibilityChange[],
  ): Promise<readonly ('hidden' | 'lost' | 'outage')[]>;
}

/** The new visibility timeout of a message. It counts from now, and is at most 12 hours. */
export interface VisibilityChange {
  readonly receiptHandle: string;
  readonly timeout: Duration;
  /**
   * The message's group. Pass the changes of a group in one call and in order, because an emulator needs them together.
   */
  readonly groupId?: string;
}
