import type { ClassifyError } from '../../core/failures/classify-error.ts';
import { settingFailure } from '../../core/failures/failure.ts';
import type { MessageContext } from '../../core/invocation/handler-context.ts';
import {
  assertRules,
  type FunctionLimits,
  retryRules,
  unavailableRule,
} from '../../core/resources/queue-limits.ts';
import { durations } from '../../core/resources/resources.ts';
import type { SettingNames } from '../../core/setting-names.ts';
import { type Duration, formatDuration, hours, min, minutes, seconds } from '../../core/time.ts';

/** How often a failed message is retried, and after which delays. */
export interface RetrySettings {
  /** How many attempts may fail. For a message, it must be lower than the queue's `maxReceiveCount`. @default 4 */
  readonly maxAttempts?: number;
  /**
   * Sets the exponential backoff. The delay after attempt n is random, from 2 seconds up to `baseDelay` · 2^n. By
   * default, the retries come within 10 seconds, then within 20, and then within 40.
   *
   * @default seconds(5)
   */
  readonly baseDelay?: Duration;
  /**
   * The longest delay of the backoff, at most 12 hours. `maxReceiveCount` of these delays must fit into the queue's
   * retention period.
   *
   * It doesn't limit `retryLater` or an error's `retryAfter`. Nor does it apply in an outage, where a message waits up
   * to 5 minutes between tries, and a job up to 30.
   *
   * @default minutes(15)
   */
  readonly maxDelay?: Duration;
  /**
   * How long a message or a job waits in an outage: while your code throws `unavailable(…)`, or can't reach a server, a
   * database or AWS. After that, each failure counts towards `maxAttempts`. Lanekeeper's own requests, such as those of
   * `job.writeFile` and `jobs.submit`, wait without this limit.
   *
   * It counts from the first such error, and starts again after `retryLater`. Timeouts in a row are an outage too, but
   * for at most an hour, and in a container only if the code stops at its signal. A job's interruptions have
   * their own limit.
   *
   * A day of waiting takes about 700 receives, so the queue's `maxReceiveCount` must be higher.
   *
   * @default hours(24)
   */
  readonly maxUnavailable?: Duration;
  /**
   * Classifies an error before lanekeeper does. Return `'outage'` to wait for up to `maxUnavailable`.
   * It isn't called for an outage of lanekeeper's own requests.
   * @default only lanekeeper's own rules apply
   */
  readonly classify?: ClassifyError;
}

export const retryNames: SettingNames<RetrySettings> = {
  maxAttempts: true,
  baseDelay: true,
  maxDelay: true,
  maxUnavailable: true,
  classify: true,
};

/** The resolved {@link RetrySettings}. */
export interface RetryPolicy extends Required<Omit<RetrySettings, 'classify'>> {
  readonly classify: ClassifyError | undefined;
}

/**
 * Fills in the defaults and checks the values, also against the limits of the function and its queue if they are known.
 *
 * @throws Failure `setting-invalid` or `settings-conflict`
 */
export function resolveRetryPolicy(
  settings: RetrySettings = {},
  limits?: FunctionLimits,
): RetryPolicy {
  const { maxAttempts = 4, baseDelay = seconds(5), maxDelay = minutes(15), classify } = settings;
  const { maxUnavailable = hours(24) } = settings;
  if (!Number.isSafeInteger(maxAttempts) || maxAttempts < 1)
    throw settingFailure(`retry.maxAttempts must be an integer of at least 1, got ${maxAttempts}`);
  if (!(baseDelay > 0 && baseDelay <= maxDelay))
    throw settingFailure(
      `retry.baseDelay must be above 0 and at most retry.maxDelay (${formatDuration(maxDelay)}), got ${formatDuration(baseDelay)}`,
    );
  if (maxDelay > durations.maxVisibilityTimeout)
    throw settingFailure(
      `retry.maxDelay must be at most 12 hours, the limit of SQS, got ${formatDuration(maxDelay)}`,
    );
  if (!Number.isFinite(maxUnavailable) || maxUnavailable < 0)
    throw settingFailure(
      `retry.maxUnavailable must be a duration such as hours(24), got ${maxUnavailable}`,
    );
  if (limits !== undefined) assertRules(retryRules({ maxAttempts, maxDelay }, limits));
  // Synthesis and `startWorker` have already checked that the queue's receives last for a day.
  if (limits !== undefined && maxUnavailable > hours(24))
    assertRules([unavailableRule(maxUnavailable, limits)]);
  return { maxAttempts, baseDelay, maxDelay, maxUnavailable, classify };
}

/**
 * Decides whether work that has kept timing out for this long still counts as waiting in an outage.
 *
 * A partner that hangs looks just like work that is too slow. The first calls for patience, but the second never
 * succeeds, and must not hold up its group for a day.
 */
export function isTimeoutAnOutage(
  timingOutFor: Duration,
  { maxUnavailable }: RetryPolicy,
  context: MessageContext,
): boolean {
  // Nothing stops code that has outlasted its grace period in a container, so each try would leave one more copy running.
  if (context.worker && !context.isOpen()) return false;
  return timingOutFor < min(maxUnavailable, hours(1));
}
