import type { MessageAnswer } from '../../../../lib/batch/answers.ts';
import type { MessageCode } from '../../../../lib/batch/message-handler.ts';
import type { OrNothing } from '../../../../lib/batch/returned-values.ts';
import type { Row } from '../../../../lib/core/ports/store.ts';
import {
  addDuration,
  type Duration,
  elapsed,
  hours,
  type Instant,
  milliseconds,
  minutes,
  seconds,
} from '../../../../lib/core/time.ts';
import {
  type Backend,
  type Message,
  permanent,
  type QueueContext,
  unavailable,
} from '../../../../lib/index.ts';
import { crashWorker } from '../../../../lib/local/index.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';
import type { PoisonPolicy } from '../../../../lib/queues/options.ts';
import { createQueueHandler, type HandlerFactory } from '../../../support/queues.ts';
import { appTable, bugIsFixedCheck, bugKey } from './app-table.ts';

export type QueueName = 'blocking.fifo' | 'dead-lettering.fifo';

/** A message's body controls how its handler behaves. */
export interface Body {
  /** The position of the message in its group. */
  readonly number: number;
  /** How the message fails for as long as the bug is not fixed. In the queue that blocks, it does so for 2 hours at most. */
  readonly poison?: 'throws' | 'refused-write' | 'crashes';
  /** How many attempts fail before one can succeed. */
  readonly failures: number;
  readonly durationMs: number;
  /**
   * Whether the handler returns `retryLater` until the message is 5 seconds old. For every second message of a group,
   * a partner is then unavailable until it is 2 minutes old, which outlasts four counted attempts.
   */
  readonly isDeferred: boolean;
}

/** Each processed message appends an entry to the log of its group. */
interface LogEntry {
  readonly number: number;
  readonly time: Instant;
  /** The number of the message before it in the same call of `handleBatch`, or -1. */
  readonly previous: number;
}

/** Some runs allow only five receives, which is too few for the default. */
export const retry = { maxAttempts: 4 } as const;

export function createQueues(
  method: 'handle' | 'handleBatch',
): Readonly<Record<QueueName, HandlerFactory>> {
  const createFactory = (queue: QueueName, poison: PoisonPolicy) => (backend: Backend) => {
    const parse = (text: string) => JSON.parse(text) as Body;
    const code: MessageCode<Message<Body>, Call['context']> = method === 'handle'
      ? { handle: (message, context) => handleMessage({ backend, queue, context }, message) }
      : {
          handleBatch: (messages, context) => handleBatch({ backend, queue, context }, messages),
        };
    return createQueueHandler({ parse, poison, retry, uses: [appTable], ...code }, backend);
  };
  return {
    'blocking.fifo': createFactory('blocking.fifo', 'block'),
    'dead-lettering.fifo': createFactory('dead-lettering.fifo', 'dead-letter'),
  };
}

interface Call {
  readonly backend: Backend;
  readonly queue: QueueName;
  readonly context: QueueContext<typeof appTable>;
}

/** The error of every second message ends the whole call. The others are returned, and the call goes on. */
async function handleBatch(call: Call, messages: readonly Message<Body>[]) {
  const results: OrNothing<MessageAnswer | Error>[] = [];
  for (const [index, message] of messages.entries()) {
    try {
      results.push(await handleMessage(call, message, messages[index - 1]?.body.number));
    } catch (error) {
      if (message.body.number % 2 === 1) throw error;
      results.push(error as Error);
    }
  }
  return results;
}

async function handleMessage(
  { backend, queue, context: { done, retryLater } }: Call,
  { attempt, body, groupId, sentAt }: Message<Body>,
  previous = -1,
): Promise<OrNothing<MessageAnswer>> {
  const { clock, store } = backend;
  if (body.durationMs > 0) await clock.sleep(milliseconds(body.durationMs));
  if (body.isDeferred && addDuration(sentAt, seconds(5)) > clock.now())
    return retryLater({ after: seconds(5) });
  if (body.isDeferred && body.number % 2 === 1 && addDuration(sentAt, minutes(2)) > clock.now())
    throw unavailable('partner-down', 'the partner is down');

  const bug = await store.read(appTable.name, bugKey);
  const logWrite = buildLogWrite(queue, groupId, {
    number: body.number,
    time: clock.now(),
    previous,
  });
  if (isFixed(bug, queue, elapsed(sentAt, clock.now()))) return done({ writes: [logWrite] });
  if (attempt <= body.failures) throw new Error('the first attempts fail');
  if (body.poison === 'throws') throw permanent('bug', 'this message fails until the bug is fixed');
  if (body.poison === 'crashes') return crashWorker();
  if (body.poison === 'refused-write') return done({ writes: [logWrite, bugIsFixedCheck] });
  return done({ writes: [logWrite] });
}

function isFixed(bug: Row | undefined, queue: QueueName, messageAge: Duration): boolean {
  // A blocked group keeps its queue busy, so a run would never get to the operator's fix at its end.
  if (queue === 'blocking.fifo' && messageAge > hours(2)) return true;
  return bug?.['status'] === 'fixed';
}

function buildLogWrite(queue: QueueName, group: string, entry: LogEntry) {
  const key = logKey(queue, group);
  return { update: appTable, key, append: { entries: [{ ...entry }] } };
}

const logKey = (queue: QueueName, group: string) => ({ pk: `log#${queue}#${group}`, sk: 'row' });

export interface SentMessage extends Body {
  readonly queue: QueueName;
  readonly group: string;
  readonly sentAt: Instant;
}

/** The messages of one group, and where they ended up. */
interface GroupHistory {
  readonly name: string;
  readonly queue: QueueName;
  readonly sent: readonly SentMessage[];
  readonly log: readonly LogEntry[];
  readonly deadLetters: readonly Body[];
}

/** Checks how the messages were processed. Returns a description of each violation. */
export function checkQueues(
  local: SimulatedEnvironment,
  sent: readonly SentMessage[],
  mayRunOutOfReceives: boolean,
): readonly string[] {
  const faults = local.triggeredFaults().map(({ kind }) => kind);
  const hadLateRequests = faults.includes('arriveLate') || faults.includes('arriveTwice');
  const mayHaveDelays =
    faults.length > 0 ||
    sent.some(({ durationMs, poison }) => durationMs >= 20_000 || poison === 'crashes');
  const groups = readGroupHistories(local, sent);
  return [
    ...groups.flatMap((group) => checkOrder(group, hadLateRequests)),
    ...groups.flatMap(checkBatchResults),
    ...groups.flatMap(checkNothingLost),
    ...(mayRunOutOfReceives ? [] : groups.flatMap(checkDeadLetters)),
    ...(mayHaveDelays ? [] : groups.flatMap(checkNotDelayed)),
    // A fault can keep a failure from being counted or reported.
    ...(faults.length > 0 ? [] : checkAttemptCounts(local)),
  ];
}

function readGroupHistories(
  local: SimulatedEnvironment,
  sent: readonly SentMessage[],
): readonly GroupHistory[] {
  const firstMessages = sent.filter(({ number }) => number === 0);
  return firstMessages.map(({ queue, group }) => {
    const log = local.row(appTable.name, logKey(queue, group))?.['entries'] ?? [];
    const deadLetters = local.queue(queue).deadLetters();
    return {
      name: `group ${group} of ${queue}`,
      queue,
      sent: sent.filter((message) => message.queue === queue && message.group === group),
      log: log as unknown as readonly LogEntry[],
      deadLetters: deadLetters
        .filter((letter) => letter.group === group)
        .map(({ body }) => JSON.parse(body) as Body),
    };
  });
}

/**
 * Messages must be processed in order, and at most once.
 *
 * There is one exception: a request that is delayed for minutes can still commit the writes of a message that has been
 * dead-lettered since. AWS refuses only requests that are older than 15 minutes.
 */
function checkOrder({ name, log, deadLetters }: GroupHistory, hadLateRequests: boolean): string[] {
  const exceptions = hadLateRequests ? deadLetters.map(({ number }) => number) : [];
  const numbers = log.map(({ number }) => number).filter((number) => !exceptions.includes(number));
  const isAscending = numbers.every((number, index) => number > (numbers[index - 1] ?? -1));
  return isAscending ? [] : [`${name} was processed in the order ${numbers.join(', ')}`];
}

/** A result of `handleBatch` may take effect only after the one before it, because it may build on that. */
function checkBatchResults({ name, log }: GroupHistory): string[] {
  return log
    .filter(
      ({ previous }, index) =>
        previous !== -1 && !log.slice(0, index).some(({ number }) => number === previous),
    )
    .map(
      ({ number, previous }) =>
        `the result for message ${number} of ${name} took effect without that for message ${previous}`,
    );
}

/** Each message must be processed or dead-lettered. */
function checkNothingLost({ name, sent, log, deadLetters }: GroupHistory): string[] {
  const found = new Set([...log, ...deadLetters].map(({ number }) => number));
  const missing = sent.filter(({ number }) => !found.has(number));
  return missing.map(({ number }) => `message ${number} of ${name} was lost`);
}

function checkDeadLetters({ name, queue, deadLetters }: GroupHistory): string[] {
  if (queue === 'blocking.fifo')
    return deadLetters.map(({ number }) => `message ${number} of ${name} stopped blocking it`);
  return deadLetters
    .filter(({ poison }) => poison === undefined)
    .map(
      ({ number }) => `message ${number} of ${name} was dead-lettered, but is no poison message`,
    );
}

/** A healthy group must not wait for the retries of other groups. */
function checkNotDelayed({ name, sent, log }: GroupHistory): string[] {
  if (sent.some(({ poison, failures, isDeferred }) => poison || failures > 0 || isDeferred))
    return [];
  return sent.flatMap(({ number, sentAt }) => {
    const entry = log.find((each) => each.number === number);
    const delay = entry === undefined ? 0 : elapsed(sentAt, entry.time);
    if (delay < minutes(3)) return [];
    return [`message ${number} of ${name} waited ${delay} ms, although only other groups failed`];
  });
}

/** Only failures may count as attempts. A receive that is deferred must not. */
function checkAttemptCounts(local: SimulatedEnvironment): string[] {
  const failuresByMessage = new Map<string, number>();
  for (const { queue, messageId, attempt = 0 } of local.telemetry('message-failed')) {
    if (!queue.endsWith(':dead-lettering.fifo')) continue;
    const failures = (failuresByMessage.get(messageId) ?? 0) + 1;
    failuresByMessage.set(messageId, failures);
    if (attempt > failures)
      return [`failure ${failures} of message ${messageId} was counted as attempt ${attempt}`];
  }
  return [];
}
