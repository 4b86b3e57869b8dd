import { Token } from 'aws-cdk-lib';
import {
  assertRules,
  type FunctionLimits,
  marginRules,
  type Rule,
  retentionRule,
  sqsMaximum,
} from '../../core/queue-limits.ts';
import { formatDuration, hours, milliseconds, minutes, multiply } from '../../core/time.ts';
import { buildFunctionLimits, shareConcurrency } from '../../plan/queue-access.ts';
import { defaultTimeout } from '../lambda/node-function.ts';
import type { FunctionSize, QueueOptions } from '../props.ts';

export interface QueueLimitSettings extends QueueOptions, FunctionSize {
  /** Names the queue in error messages. */
  readonly label: string;
  /** Whether the handler counts failures in a table, instead of relying on SQS's receive count. @default true */
  readonly countsFailures?: boolean;
  readonly fifo?: boolean;
  /** How many functions of jobs, queues and consumers the construct has. @default 1 */
  readonly functionCount?: number;
}

/** An outage of this length must not move a message to the dead-letter queue. */
const longestOutage = hours(24);

/** The average time between two receives during a long outage: half of the maximum delay. */
const averageOutageDelay = minutes(2.5);

/**
 * Fills in the defaults for a queue and its function.
 * @throws Failure `settings-conflict` for an invalid combination
 */
export function resolveQueueLimits(settings: QueueLimitSettings): FunctionLimits {
  const { countsFailures = true, timeout = defaultTimeout, batchSize, margin } = settings;
  assertRules(listTokenRules(settings), settings.label);
  const limits = buildFunctionLimits(milliseconds(timeout.toMilliseconds()), {
    batchSize,
    maxReceiveCount: settings.maxReceiveCount ?? (countsFailures ? undefined : 10),
    margin: margin && milliseconds(margin.toMilliseconds()),
  });
  const rules = [
    ...listAwsRules(limits, settings),
    ...marginRules(limits.margin, limits),
    ...listRedriveRules(limits, countsFailures),
  ];
  assertRules(rules, settings.label);
  return limits;
}

/** These settings are checked against each other, and most are written into the handler's environment. */
function listTokenRules(settings: QueueLimitSettings): readonly Rule[] {
  const { timeout, margin, batchSize, maxReceiveCount, maxConcurrency, reservedConcurrency } =
    settings;
  const numbers = { batchSize, maxReceiveCount, maxConcurrency, reservedConcurrency };
  return Object.entries({ timeout, margin, ...numbers }).map(([name, value]) => ({
    holds: !(typeof value === 'object' ? value.isUnresolved() : Token.isUnresolved(value)),
    message: `${name} must be known at synthesis, but is a token such as a CfnParameter. Pass a plain value, for example from the app's context`,
  }));
}

/** Reserved concurrency is not shared with other functions, so a queue may use all of it. */
export function resolveMaxConcurrency(settings: QueueLimitSettings): number {
  const { maxConcurrency, reservedConcurrency, functionCount = 1 } = settings;
  const share = shareConcurrency(functionCount);
  return maxConcurrency ?? Math.min(Math.max(reservedConcurrency ?? share, 2), 1_000);
}

/** The values must be in the ranges that Lambda and SQS accept. */
function listAwsRules(
  { batchSize, maxReceiveCount }: FunctionLimits,
  settings: QueueLimitSettings,
): readonly Rule[] {
  const maxConcurrency = resolveMaxConcurrency(settings);
  const { fifo = true, reservedConcurrency: reserved } = settings;
  return [
    {
      holds: reserved === undefined || (Number.isInteger(reserved) && reserved >= 2),
      message: `reservedConcurrency must be an integer of at least 2, got ${reserved}. Lambda can't limit a queue to fewer invocations. To run one message at a time, give all the same group. To pause the queue, disable its event source mapping`,
    },
    rangeRule('batchSize', batchSize, 1, fifo ? 10 : 10_000),
    rangeRule('maxReceiveCount', maxReceiveCount, 1, sqsMaximum.receiveCount),
    rangeRule('maxConcurrency', maxConcurrency, 2, 1_000),
    {
      holds: maxConcurrency <= (reserved ?? Infinity),
      message: `maxConcurrency (${maxConcurrency}) must not exceed reservedConcurrency (${reserved})`,
    },
  ];
}

export function rangeRule(name: string, value: number | undefined, min: number, max: number): Rule {
  return {
    holds: value === undefined || (Number.isInteger(value) && value >= min && value <= max),
    message: `${name} must be an integer from ${min} to ${max}, got ${value}`,
  };
}

/** `maxReceiveCount` must not be reached during an outage, but it must be reached before SQS deletes the message. */
function listRedriveRules(limits: FunctionLimits, countsFailures: boolean): readonly Rule[] {
  if (!countsFailures)
    return [retentionRule({ name: 'a visibility timeout', duration: limits.visibility }, limits)];
  const coveredOutage = multiply(averageOutageDelay, limits.maxReceiveCount);
  return [
    {
      holds: coveredOutage > longestOutage,
      message: `maxReceiveCount (${limits.maxReceiveCount}) is used up by an outage of ${formatDuration(coveredOutage)}, but must last longer than ${formatDuration(longestOutage)}. Raise it to ${sqsMaximum.receiveCount}. Only a QueueFunction without messageState can have a low number`,
    },
    retentionRule({ name: 'an outage delay', duration: averageOutageDelay }, limits),
  ];
}
