/*
 * The timeouts and size limits that handlers, adapters, CDK constructs and the command line must agree on. Unlike the
 * names in core/stored, they are not part of a stored format, so a release may tune those that aren't the default of
 * a public setting.
 */

import { days, hours, milliseconds, minutes, seconds } from '../time.ts';

export const durations = {
  /**
   * How far the clocks of two machines may differ. We allow for this difference when we decide whether a worker's
   * *lease*, the time for which it owns a job, has expired. If clocks differ by more, a worker may lose its job early,
   * but no data is corrupted.
   */
  clockSkew: seconds(2),
  /** How long the user's code may take to stop after its abort signal has fired. */
  gracePeriod: seconds(1),
  /**
   * How long before Lambda's timeout a handler stops its work by default, so that it can still record a failure and
   * respond. If a fifth of the invocation's time is less than this, the handler reserves only that fifth.
   *
   * That work can take half a second of CPU time in a new process, and the default 512 MB buy only 0.29 of a core
   * (Lambda developer guide, "Configure Lambda function memory"). `npm run bench -- deadline` measures what is left.
   */
  margin: seconds(5),
  /** How long before the deadline middy ends an invocation (`timeoutEarlyInMillis` of @middy/core). */
  middyEarlyTimeout: milliseconds(5),
  /** How long a request to AWS may make no progress before we give up on it. */
  requestTimeout: seconds(5),
  /**
   * Lambda's limit since November 2026 (Lambda developer guide, "Lambda quotas"). Lambda Managed Instances allow 90
   * minutes, so we compute deadlines and leases from the invocation's remaining time, and not from this value.
   */
  maxFunctionTimeout: minutes(30),
  /** The default of the `timeout` setting. */
  defaultTimeout: minutes(1),
  /**
   * The longest `timeout` of a job in a container. It must stay below the 12 hours for which SQS can hide a message.
   */
  maxAttemptTimeout: hours(11),

  /**
   * The default for how long a container's lease on a job lasts, and for how long the container hides a message in SQS.
   * The container renews both after a third of this time.
   */
  workerLease: minutes(3),
  /**
   * The default timeout of the Lambda invocations that a container simulates for its handler. It leaves room for an
   * attempt of 11 hours, and ends before SQS's limit of 12 hours.
   */
  workerInvocation: minutes(11 * 60 + 5),
  /** How long a container's long poll of SQS lasts at most. A shutdown has to wait for the last poll to return. */
  receiveWaitTime: seconds(5),
  /** How long a handler has to respond after its container has told it to stop. This includes `gracePeriod`. */
  interruptGracePeriod: seconds(3),

  /** The limit of SQS. */
  maxVisibilityTimeout: hours(12),
  /**
   * When a message fails, the later messages of its group normally become visible this much later than the failed
   * message. That way, the failed message is usually retried alone.
   */
  laterMessageDelay: seconds(3),
  /**
   * How long we normally keep the rows that record past work: which messages were processed, how often a message has
   * failed, a job's history, and the `_removed` rows with which a consumer remembers that an item was deleted.
   *
   * Such a row must still exist when a duplicate message arrives. We assume that a duplicate is sent within 8 days,
   * which is our own choice and not a limit of AWS. SQS can then keep the duplicate for 14 days in the queue, and for
   * 14 more in the FIFO dead-letter queue, because moving there resets its age.
   */
  recordRetention: days(8 + 14 + 14),

  /**
   * The SQS message of a job that can't run yet, for example because another worker owns it, returns within this time.
   */
  longestDeferral: seconds(60),
  /**
   * The shortest `retention` that a user may set for a job, or for the records of processed messages.
   *
   * A day after a job has finished, none of its requests or uploads can still be in flight, so it is safe to delete the
   * job. And if its key is then submitted again, the new job's `incarnation` sorts after the old one, even if the two
   * machines' clocks differ.
   */
  minRetention: days(1),
} as const;

/** Limits in bytes. They are plain numbers, because esbuild would keep a multiplication in every bundle. */
export const sizeLimits = {
  deadLetterReason: 2_048 as number,
  /** SQS's limit per message and per request since 2025 (API reference, SendMessageBatch). */
  sqsMessage: 1_048_576 as number,
  /** SNS's limit per message and per request, unless MaximumMessageSize raises it (API reference, PublishBatch). */
  snsMessage: 262_144 as number,
  /** EventBridge's limit per event and per request. AWS raised it in 2026, but not in all of its regions. */
  eventBridgeEvent: 262_144 as number,
} as const;
