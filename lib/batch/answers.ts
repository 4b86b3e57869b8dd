import { type Failure, permanent, settingFailure } from '../core/failure.ts';
import type { brand } from '../core/ids.ts';
import { durations } from '../core/resources.ts';
import { checkRequestFields } from '../core/setting-names.ts';
import { type Duration, formatDuration } from '../core/time.ts';
import type { Usable } from '../tables/uses.ts';
import type { Writes } from '../tables/writes.ts';
import type { Outcome } from './run-batch.ts';

/** The return value of a handler without a backend: `done()`. */
export type PlainAnswer = Answer<'done'>;

/** The return value of a handler with a backend: `done()`, `done({ writes })` or `retryLater(…)`. */
export type MessageAnswer = PlainAnswer | DoneWithWritesAnswer | RetryLaterAnswer;

/** The promise of a handler. If it resolves to nothing, the message is done. */
// biome-ignore lint/suspicious/noConfusingVoidType: `undefined` would refuse a function that returns `Promise<void>`.
export type HandlerPromise<A> = Promise<A | void>;

/**
 * The promise of `handleBatch`. If it resolves to nothing or `done()`, all messages are done. With
 * `retryLater(…)`, all of them wait.
 *
 * A list has one result per message, in order: an answer, or the error that `handle` would throw. It may end at the
 * first error or `retryLater`. Later results of the same group or key are ignored, and their messages are passed to
 * `handleBatch` again. A shorter list of nothing but errors doesn't show which messages failed, so each runs alone.
 */
export type BatchPromise<A> = HandlerPromise<
  Exclude<A, DoneWithWritesAnswer> | readonly (A | Error)[]
>;

/** What a job's `run` may return: its output, `job.complete(…)` or `job.retryLater(…)`. */
export type JobAnswer<Output> = Output | CompleteAnswer<Output> | RetryLaterAnswer;

/** The output of a job whose `run` returns `Returned`. */
export type OutputOf<Returned> =
  Returned extends CompleteAnswer<infer Output>
    ? Output
    : Returned extends RetryLaterAnswer
      ? never
      : Returned;

/** A return value of your code. Only functions such as {@link done} create one, so no other value is taken for it. */
export interface Answer<Kind extends string> {
  readonly kind: Kind;
  readonly [brand]: 'answer';
}

/** The return value of {@link done} with `writes`. */
export interface DoneWithWritesAnswer extends Answer<'done-with-writes'> {
  readonly writes: readonly unknown[];
}

/** The return value of {@link retryLater}. */
export interface RetryLaterAnswer extends Answer<'retry-later'> {
  readonly after: Duration;
  readonly reason?: string;
}

/** The return value of `job.complete`. */
export interface CompleteAnswer<Output> extends Answer<'complete'> {
  readonly output: Output;
  readonly file?: Candidate;
  readonly writes?: readonly unknown[];
}

/** A file that `job.writeFile(…)` has uploaded to S3. Pass it to `job.complete` to make it the job's file. */
export interface Candidate {
  readonly key: string;
  readonly size: number;
  readonly checksum: string;
  readonly [brand]: 'candidate';
}

/**
 * Says that the message is processed, so SQS deletes it. Returning nothing has the same effect.
 *
 * With a backend, you can pass up to 97 `writes`. They are committed in one transaction with the message's inbox entry,
 * so a redelivery doesn't repeat them. If one of their conditions fails, the message fails and is retried.
 */
export function done(): PlainAnswer;
export function done<const T extends readonly unknown[]>(settings: {
  readonly writes: Writes<T, Usable>;
}): DoneWithWritesAnswer;
export function done(settings?: {
  readonly writes: readonly unknown[];
}): PlainAnswer | DoneWithWritesAnswer {
  if (settings === undefined) return createAnswer<PlainAnswer>({ kind: 'done' });
  checkRequestFields('done', settings, { writes: true });
  const { writes } = settings;
  return createAnswer<DoneWithWritesAnswer>({ kind: 'done-with-writes', writes });
}

/**
 * Makes SQS redeliver the message after a delay. Its group waits behind it, and no failure is counted.
 *
 * SQS counts its limit of 12 hours from the receive, so a delay near that limit ends up to 30 minutes early.
 *
 * @throws Failure `retry-too-late` if `after` is more than 12 hours, and `setting-invalid` if it is not a duration
 */
export function retryLater(settings: {
  /** How long the message waits, at most 12 hours. */
  readonly after: Duration;
  /** Why it waits. @default none */
  readonly reason?: string;
}): RetryLaterAnswer {
  if (typeof settings?.after !== 'number' || Number.isNaN(settings.after))
    throw settingFailure(
      `retryLater needs a delay such as { after: seconds(30) }, but after is ${describeType(settings?.after)}`,
    );
  checkRequestFields('retryLater', settings, { after: true, reason: true });
  if (settings.after <= durations.maxVisibilityTimeout)
    return createAnswer({ ...settings, kind: 'retry-later' });
  throw permanent(
    'retry-too-late',
    `SQS can delay a message for at most 12 hours, got ${formatDuration(settings.after)}. Finish the message, and start the remaining work from a schedule`,
  );
}

/** Creates the answer of `job.complete`. @throws Failure `setting-unknown` or `setting-invalid` */
export function createCompletion(completion: {
  readonly writes?: unknown;
}): CompleteAnswer<unknown> {
  const names = { output: true, file: true, writes: true } as const;
  checkRequestFields<object>('job.complete', completion, names);
  return createAnswer({ ...completion, kind: 'complete' });
}

/** Marks an answer. The symbol is the same in every copy of this library, but a copy of an answer loses it. */
const answerMark = Symbol.for('lanekeeper.answer');

function createAnswer<A extends Answer<string>>(fields: object): A {
  return Object.freeze(Object.defineProperty(fields, answerMark, { value: true })) as A;
}

/**
 * Turns the answer of a handler without a backend into an outcome. It has no delay, because setting one needs a
 * backend.
 *
 * @throws Failure `no-answer` if the answer is not of an allowed kind
 */
export function decidePlainOutcome(
  allowedKinds: readonly ('done' | 'retry-later')[],
  answer: unknown = done(),
): Outcome {
  if (!isAnswer<PlainAnswer | RetryLaterAnswer>(answer, allowedKinds))
    throw invalidAnswerFailure('a handler without a backend must return nothing or done()', answer);
  return answer.kind === 'done' ? { kind: 'done' } : { kind: 'deferred' };
}

/** Checks what the user's code returned. Nothing means `done()`. @throws Failure `no-answer` if it is not an answer */
export function requireAnswer(answer: unknown = done()): MessageAnswer {
  if (isMessageAnswer(answer)) return answer;
  throw invalidAnswerFailure('a handler must return nothing, done() or retryLater(…)', answer);
}

/** How `handleBatch` ended for one message. */
export type BatchResult = MessageAnswer | { readonly kind: 'threw'; readonly error: unknown };

/** Checks what `handleBatch` returned for `count` messages. @throws Failure `no-answer` */
export function requireBatchResults(returned: unknown, count: number): readonly BatchResult[] {
  if (!Array.isArray(returned)) return expandSingleResult(count, returned);
  if (returned.some((result) => result instanceof Promise)) {
    // An unhandled rejection would end the process, and with it the work of other groups.
    void Promise.allSettled(returned);
    throw permanent('no-answer', 'handleBatch returned an array of promises. Await them first');
  }
  const results = Array.from(returned, requireBatchResult);
  const lastKind = results.at(-1)?.kind;
  // A list of nothing but errors may have been filtered, and then its positions would blame the wrong messages.
  const mayEndEarly =
    lastKind === 'retry-later' ||
    (lastKind === 'threw' && results.some(({ kind }) => kind !== 'threw'));
  if (results.length === count || (results.length < count && mayEndEarly)) return results;
  throw permanent(
    'no-answer',
    `handleBatch must return one result per message (${count}), got ${results.length}. The list may end early only with an error or retryLater(…), and needs done() for each success before that`,
  );
}

/** Applies one result to all messages. If this throws for several, `handleBatch` is called again for each one alone. */
function expandSingleResult(count: number, result: unknown = done()): readonly BatchResult[] {
  if (isError(result)) throw result;
  if (!isMessageAnswer(result))
    throw invalidAnswerFailure(
      'handleBatch must return nothing, done(), retryLater(…) or an array of results',
      result,
    );
  if (result.kind !== 'done-with-writes' || count === 1) return Array(count).fill(result);
  // Each message has its own transaction, so a crash between two of them would lose or repeat shared writes.
  throw permanent(
    'no-answer',
    `handleBatch returned one done({ writes }) for ${count} messages. Return an array with the writes of each message`,
  );
}

function requireBatchResult(result: unknown): BatchResult {
  if (isMessageAnswer(result)) return result;
  if (isError(result)) return { kind: 'threw', error: result };
  throw invalidAnswerFailure(
    'each result of handleBatch must be done(), retryLater(…) or an error',
    result,
  );
}

/** `instanceof` misses errors from another realm, such as Node's own errors under Jest. */
const isError = (value: unknown): boolean =>
  value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';

const isMessageAnswer = (value: unknown): value is MessageAnswer =>
  isAnswer<MessageAnswer>(value, ['done', 'done-with-writes', 'retry-later']);

/** Checks that a value is an answer of one of these kinds. An object with the same fields is not enough. */
export function isAnswer<A extends Answer<string>>(
  value: unknown,
  kinds: readonly A['kind'][],
): value is A {
  return hasAnswerMark(value) && kinds.includes(value.kind);
}

function hasAnswerMark(value: unknown): value is Answer<string> {
  return typeof value === 'object' && value !== null && answerMark in value;
}

/** Shows only the type of a wrong return value, because its content may be personal data. */
export function invalidAnswerFailure(expectation: string, value: unknown): Failure {
  return permanent('no-answer', `${expectation}, got ${describeType(value)}`);
}

function describeType(value: unknown): string {
  if (value === null || value === undefined || Number.isNaN(value)) return String(value);
  if (hasAnswerMark(value)) return `the answer "${value.kind}"`;
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'another object' : `a ${typeof value}`;
}
