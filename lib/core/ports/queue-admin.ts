import type { SQSRecord } from 'aws-lambda';
import { type Duration, type Instant, minutes } from '../time.ts';

/**
 * What operators do with queues: count messages, take out dead letters, and pause the readers. To send a dead letter
 * back, they use the `Sender`. A `queue` is a queue's name, URL or ARN.
 *
 * Each method throws the Failure `queue-unknown` for a missing queue, and `access-denied` for a missing permission.
 */
export interface QueueAdmin {
  /** Takes one request, and changes nothing. */
  describe(queue: string): Promise<QueueDescription>;
  /**
   * Receives up to ten messages, in order within each group, or none if no more are visible.
   *
   * SQS can't show a message without hiding it for {@link inspectionTimeout}, so pass each to `delete` or
   * `makeVisible`.
   */
  receive(queue: string): Promise<readonly SQSRecord[]>;
  delete(queue: string, receiptHandle: string): Promise<void>;
  /** Takes any number of handles, and returns whether SQS has accepted all of them. One that has expired is refused. */
  makeVisible(queue: string, receiptHandles: readonly string[]): Promise<boolean>;
  /** Returns the event source mappings that read a queue. One that only containers read has none. */
  listMappings(queueArn: string): Promise<readonly Mapping[]>;
  /**
   * Returns the ARNs of all queues in the account and region that have a mapping which is disabled or being disabled.
   * It takes one request for every 100 mappings, and throws if there are more than 1,000.
   */
  listDisabledQueues(): Promise<readonly string[]>;
  /** Lambda takes a while to apply the change. `listMappings` shows when it has. */
  setMappingEnabled(id: string, isEnabled: boolean): Promise<void>;
  /**
   * Returns the time of SQS's last response by SQS's own clock, rounded down to a second. Queues in memory don't have
   * this method, because they use the clock of this machine.
   */
  getLastResponseTime?(): Instant | undefined;
}

export const inspectionTimeout: Duration = minutes(2);

/** A queue with its approximate counts. */
export interface QueueDescription {
  readonly arn: string;
  /** The messages that are visible or delayed, including those behind a hidden message of their group. */
  readonly waiting: number;
  /** The messages that were received and are hidden: they are being processed, or wait for a retry. */
  readonly inFlight: number;
  /** The ARN in its redrive policy. */
  readonly deadLetterQueue: string | undefined;
}

/** An event source mapping, which makes Lambda poll a queue. */
export interface Mapping {
  readonly id: string;
  readonly functionArn: string;
  /** `Enabled`, `Disabled`, or a transitional state such as `Enabling`. */
  readonly state: string;
}
