import type { Message } from '../batch/sqs-messages.ts';
import type { ClassifyError } from '../core/classify/classify-error.ts';
import { permanent, settingFailure } from '../core/failure.ts';
import {
  assertRules,
  type FunctionLimits,
  retryRules,
  unavailableRule,
} from '../core/queue-limits.ts';
import { durations, tables, targets } from '../core/resources.ts';
import { checkSettingNames, type SettingNames } from '../core/setting-names.ts';
import { type Duration, formatDuration, hours, minutes, seconds } from '../core/time.ts';
import { type Backend, chooseObserver, type Observer, overrideBackend } from '../ports/backend.ts';
import { resolveTable, type TableReference } from '../ports/table.ts';
import type { Permissions } from '../tables/uses.ts';
import { ignoreObserverErrors } from '../telemetry/instrument.ts';

/** How failed messages are retried, and what happens to those that can't be processed. */
export interface DeliverySettings<Body = unknown> {
  /** The number of attempts, and the delays between them. @default see {@link RetrySettings} */
  readonly retry?: RetrySettings;
  /**
   * What happens to a poison message: one that failed permanently or has used up `retry.maxAttempts`.
   *
   * - `dead-letter` sends it to the dead-letter queue, with the reason, and continues with its group.
   * - `block` leaves it at the head of its group until the queue's own redrive policy applies.
   *
   * @default 'dead-letter'
   */
  readonly poison?: PoisonPolicy;
  /**
   * Detects duplicate messages. `true` stands for the defaults of {@link Inbox}.
   * @default off, because it costs one read and one write per message
   */
  readonly inbox?: true | Inbox<Body>;
}

/** The values of {@link DeliverySettings.poison}. */
export type PoisonPolicy = 'dead-letter' | 'block';

/** How often a failed message is retried, and after which delays. */
export interface RetrySettings {
  /** How many attempts may fail. For a message, it must be lower than the queue's `maxReceiveCount`. @default 4 */
  readonly maxAttempts?: number;
  /** The delay after attempt n is random: at least 2 seconds, and up to `baseDelay` · 2^n. @default seconds(5) */
  readonly baseDelay?: Duration;
  /**
   * The limit of the backoff, although a backoff always lasts at least 2 seconds. It doesn't limit `retryLater`, an
   * error's `retryAfter`, or the delay in an outage, which is up to 5 minutes.
   *
   * SQS allows at most 12 hours, and `maxReceiveCount` of these delays must fit into the queue's retention period.
   *
   * @default minutes(15)
   */
  readonly maxDelay?: Duration;
  /**
   * How long a message waits for a system that is down: while the handler throws `unavailable(…)` or can't reach a
   * server, a database or AWS. After that, each try is a failed attempt. Only lanekeeper's own requests, such as those of
   * `job.writeFile` and `jobs.submit`, wait without this limit.
   *
   * It counts from the first such error, but not from before the third receive, and starts anew after `retryLater`.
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

/**
 * Records the processed messages, so that a duplicate is acknowledged without running the handler. The records are in
 * the table `messages`, under the name that the queue has in SQS.
 */
export interface Inbox<Body> {
  /**
   * Two messages with the same id are duplicates.
   *
   * @default the SQS message id, which is new when a producer sends again
   */
  readonly id?: (message: Message<Body>) => string;
  /**
   * How long a message stays recorded.
   *
   * @default 36 days: a duplicate that is sent within 8 days can then wait for 14 days each in
   * the queue and in the dead-letter queue
   */
  readonly retention?: Duration;
}

/** The resolved {@link Inbox}. */
interface InboxPolicy extends Inbox<unknown> {
  /** The name under which a consumer records its events. @default the name of the queue */
  readonly consumer?: string;
}

/** The resolved {@link DeliverySettings}, with the backend that they need. */
export interface DeliveryPolicy {
  readonly backend: Backend;
  /** What the handler's writes may touch. */
  readonly permissions: Permissions;
  readonly retry: RetryPolicy;
  readonly poison: PoisonPolicy;
  readonly inbox: InboxPolicy | undefined;
}

/** The resolved {@link RetrySettings}. */
export interface RetryPolicy extends Required<Omit<RetrySettings, 'classify'>> {
  readonly classify: ClassifyError | undefined;
}

/**
 * Fills in the defaults and checks that the backend has every table and target that the settings need.
 *
 * @throws Failure `setting-invalid`, `settings-conflict`, `target-missing`, `table-unknown` or `setting-missing`
 */
export function resolveDeliveryPolicy(
  settings: DeliverySettings<never> & { readonly observe?: Observer },
  backend: Backend,
  permissions: Permissions,
): DeliveryPolicy {
  const poison = resolvePoison(settings.poison);
  const inbox = resolveInbox(settings.inbox);
  const observe = chooseObserver(backend, settings.observe);
  requireTable(tables.messages, permissions.owner, backend);
  if (poison === 'dead-letter') requireDeadLetterTarget(backend);
  return {
    permissions,
    backend: overrideBackend(backend, { observe: ignoreObserverErrors(observe) }),
    retry: resolveRetryPolicy(settings.retry, backend.functionLimits),
    poison,
    inbox,
  };
}

/** Checks what needs no backend, so that a definition fails when it is loaded. @throws Failure `setting-invalid` */
export function checkDeliverySettings({ poison, inbox, retry }: DeliverySettings<never>): void {
  resolvePoison(poison);
  resolveInbox(inbox);
  resolveRetryPolicy(retry);
}

function resolvePoison(poison: PoisonPolicy = 'dead-letter'): PoisonPolicy {
  if (poison === 'dead-letter' || poison === 'block') return poison;
  throw settingFailure(`poison must be 'dead-letter' or 'block', got ${JSON.stringify(poison)}`);
}

/** @throws Failure `setting-unknown` or `setting-invalid` */
function resolveInbox(inbox: true | Inbox<never> | undefined): InboxPolicy | undefined {
  if (inbox === undefined) return undefined;
  if (inbox === true) return {};
  checkSettingNames('a handler', inbox, { id: true, retention: true }, 'inbox.');
  return inbox as Inbox<unknown>;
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

/** Checks that there is a dead-letter queue. @throws Failure `target-missing` */
export function requireDeadLetterTarget({ sender }: Backend): void {
  if (sender.knows(targets.deadLetters)) return;
  throw permanent(
    'target-missing',
    `the backend has no target "${targets.deadLetters}" for messages that can't be processed. Pass the URL of the dead-letter queue to onAws, or let lanekeeper/infra set it`,
    { facts: { target: targets.deadLetters } },
  );
}

/** Checks that the backend has a table. `user` names what needs it. @throws Failure `table-unknown` */
export function requireTable(reference: TableReference, user: string, { store }: Backend): void {
  const table = resolveTable(reference).name;
  if (store.knows(table)) return;
  throw permanent(
    'table-unknown',
    `${user} needs the table "${table}", which the backend does not have. Add it to the tables of the backend`,
    { facts: { table } },
  );
}

/**
 * Checks the name of a consumer. It becomes part of a key, so it must not contain the separator `#`.
 *
 * @throws Failure `setting-invalid`
 */
export function checkConsumerName(name: unknown, setting: string): void {
  if (typeof name === 'string' && /^[\w.-]{1,128}$/.test(name)) return;
  throw settingFailure(
    `${setting} must have 1 to 128 letters, digits, dots, dashes or underscores, got ${JSON.stringify(name)}`,
  );
}
