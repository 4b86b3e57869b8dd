// Alarms on the metrics of each queue and function would grow with the stack, so the doctor reads these metrics instead.

import { type Cause, getMaxMessageAge, thresholds } from '../../core/metrics.ts';
import { add, type Duration, minutes, zero } from '../../core/time.ts';
import type { QueueAttributes } from '../queues.ts';
import type { Finding } from './finding.ts';

/** A queue and the function or containers that read it. */
export interface WorkerState {
  /** As in `commands-export`. */
  readonly name: string;
  readonly attributes: QueueAttributes;
  /** Undefined for containers. */
  readonly functionName: string | undefined;
  /** The function's timeout, or the job's `timeout` in containers. */
  readonly runTime: Duration;
}

export interface WorkerReader {
  /** Returns one statistic of the queue's or function's metric over the most recent time, or 0 without data. */
  readMetric(
    service: 'SQS' | 'Lambda',
    metric: string,
    statistic: 'Sum' | 'Maximum',
    window: Duration,
  ): Promise<number>;
  countDeadLetters(): Promise<number>;
}

/** Maps each code to its message, or to `false` if all is well. */
type Problems = Partial<Record<Cause, string | false>>;

/**
 * Finds messages that wait, dead letters and failing invocations. They are warnings, because the stack is set up correctly.
 *
 * CloudWatch charges for each metric that is read, so an idle queue needs only one.
 */
export async function checkWorker(worker: WorkerState, reader: WorkerReader): Promise<Finding[]> {
  const { name, functionName, runTime } = worker;
  // Lambda dates a metric by the start of its invocation (developer guide, "Viewing metrics for Lambda functions").
  const window = add(thresholds.waitTime, functionName === undefined ? zero : runTime);
  const isActive = (await reader.readMetric('SQS', 'NumberOfMessagesReceived', 'Sum', window)) > 0;
  const problems = {
    ...(await findQueueProblems(worker, reader, isActive)),
    ...(functionName && isActive ? await findFunctionProblems(worker, reader, window) : {}),
  };
  return Object.entries(problems).flatMap(([code, problem]) =>
    problem ? { level: 'warning', code, message: `${name} ${problem}`, source: name } : [],
  );
}

async function findQueueProblems(
  { name, attributes, functionName, runTime }: WorkerState,
  { readMetric, countDeadLetters }: WorkerReader,
  isActive: boolean,
): Promise<Problems> {
  const visible = Number(attributes.ApproximateNumberOfMessages ?? 0);
  const hidden = Number(attributes.ApproximateNumberOfMessagesNotVisible ?? 0);
  const readAge = () => readMetric('SQS', 'ApproximateAgeOfOldestMessage', 'Maximum', minutes(10));
  const age = isActive || visible + hidden > 0 ? 1_000 * (await readAge()) : 0;
  const deadLetters = await countDeadLetters();
  const isUnread = !isActive && visible > 0 && hidden === 0 && age >= thresholds.waitTime;
  const addWorkers = functionName ? 'raise maxConcurrency' : 'start more containers';
  return {
    'queue-waiting':
      age >= getMaxMessageAge(runTime) &&
      `had a message waiting for ${formatMinutes(age)}. Find the failure that blocks its group, or ${addWorkers}`,
    'queue-without-workers':
      functionName === undefined &&
      isUnread &&
      `has messages, but no worker has received one for ${formatMinutes(thresholds.waitTime)}. Check that its containers run`,
    'queue-backlog':
      visible >= thresholds.backlog &&
      `has ${visible} waiting messages. At 120,000, a blocked group stops all others. Unblock it, or slow down its producer`,
    'queue-dead-letters':
      deadLetters > 0 &&
      `has dead letters (${deadLetters}). Run "lanekeeper dead-letters list ${name}", fix the cause, then redrive them`,
  };
}

async function findFunctionProblems(
  { functionName, runTime }: WorkerState,
  { readMetric }: WorkerReader,
  window: Duration,
): Promise<Problems> {
  const [errors, throttles, duration] = await Promise.all([
    readMetric('Lambda', 'Errors', 'Sum', window),
    readMetric('Lambda', 'Throttles', 'Sum', window),
    readMetric('Lambda', 'Duration', 'Maximum', window),
  ]);
  const recently = `in the last ${formatMinutes(window)}`;
  return {
    'function-errors':
      errors > 0 &&
      `had invocations that threw, crashed or timed out (${errors} ${recently}). Check the log of ${functionName}`,
    'function-throttled':
      throttles > 0 &&
      `had throttled invocations (${throttles} ${recently}). Raise the account's concurrency, or lower maxConcurrency`,
    'function-near-timeout':
      duration >= runTime * thresholds.shareOfTimeout &&
      `took ${Math.round(duration / 1_000)} s of its timeout of ${runTime / 1_000} s ${recently}. Raise the timeout, or use smaller batches`,
  };
}

function formatMinutes(milliseconds: number): string {
  return `${Math.floor(milliseconds / 60_000)} min`;
}
