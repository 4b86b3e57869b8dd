import { fatal, settingFailure } from '../core/failures/failure.ts';
import { isError } from '../core/failures/failure-text.ts';
import type { brand } from '../core/ids.ts';
import { durations } from '../core/resources/resources.ts';
import { checkRequestFields } from '../core/setting-names.ts';
import { type Duration, formatDuration } from '../core/time.ts';
import { isPromise } from '../core/values/json.ts';
import type { Outcome } from './run-batch.ts';

/** What the `done` and `retryLater` of a handler's context return. */
export type MessageAnswer = DoneWithWritesAnswer | RetryLaterAnswer;

/** How the user's code has answered for one message. The kind `done` stands for a handler that returned no answer. */
export type CheckedAnswer = Answer<'done'> | MessageAnswer;

/**
 * The promise of a handler. When it resolves, the message is done, and a value such as the response of an API is ignored.
 *
 * The message fails with `no-answer` in two cases:
 *
 * - The value, or an element of a returned list, reports a failure: `false`, `ok: false`, `success: false`, a
 *   `statusCode` from 400, or a batch response. The results of `Promise.allSettled` count as what they hold.
 * - There is an error, a promise or an iterator anywhere in its lists and plain objects.
 */
export type HandlerPromise<A = never> = Promise<
  OrNothing<A | IgnoredValue | readonly OrNothing<IgnoredValue | readonly unknown[]>[]>
>;

/** Matches `Promise<unknown>`, as from `response.json()`, but no narrower promise such as `Promise<Error>`. */
export type UnknownPromise = Promise<unknown> & {
  /** The parameter is a union, so the compiler asks whether the promise's own callback fits it. That must take `unknown`. */
  then(
    callback:
      | ((value: unknown) => unknown)
      | ((value: unknown, extra: unknown) => never)
      | null
      | undefined,
  ): unknown;
};

/** What a handler may return to no effect. */
type IgnoredValue =
  | string
  | number
  | bigint
  | true
  | null
  | (object & { readonly [Field in TellingField]?: never });

/** By these fields the compiler recognizes an answer, a batch response, an error, a promise, a function and a list. */
type TellingField = typeof brand | 'batchItemFailures' | 'stack' | 'then' | 'apply' | 'flatMap';

/** An answer, or no value, which means that the message is done. */
// biome-ignore lint/suspicious/noConfusingVoidType: `undefined` would refuse a function that returns `Promise<void>`.
export type OrNothing<A> = A | void;

/**
 * The promise of `handleBatch`. If it resolves to nothing, all messages are done. With
 * `retryLater(…)`, all of them wait.
 *
 * To let only some messages fail, return a list with one result per message, in order: `undefined` for a success, the
 * result of `retryLater`, or the error that `handle` would throw. The list may stop at the first error or `retryLater`.
 *
 * The later messages of that group or key are passed to `handleBatch` again, whatever their results. If a shorter list
 * has nothing but errors, each message runs again alone.
 */
export type BatchPromise<A = never> = Promise<
  OrNothing<Exclude<A, DoneWithWritesAnswer> | IgnoredValue | readonly OrNothing<A | Error>[]>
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

/** A return value of your code. Only methods such as `retryLater` create one, so no other value is taken for it. */
export interface Answer<Kind extends string> {
  readonly kind: Kind;
  readonly [brand]: 'answer';
}

/** The return value of `done({ writes })`. */
export interface DoneWithWritesAnswer extends Answer<'done-with-writes'> {
  readonly writes: readonly unknown[];
}

/** The return value of `retryLater`. */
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

/** Creates the answer of `context.done`. @throws Failure `setting-unknown` or `setting-invalid` */
export function done(settings: { readonly writes: readonly unknown[] }): DoneWithWritesAnswer {
  checkRequestFields('done', settings, { writes: true });
  const { writes } = settings;
  return createAnswer<DoneWithWritesAnswer>({ kind: 'done-with-writes', writes });
}

/** The argument of `retryLater`. */
export interface RetryLaterSettings {
  /** How long the message waits, at most 12 hours. */
  readonly after: Duration;
  /** Why it waits. @default none */
  readonly reason?: string;
}

/** Creates the answer of `context.retryLater` and `job.retryLater`. @throws Failure `retry-too-late` or `setting-invalid` */
export function retryLater(settings: RetryLaterSettings): RetryLaterAnswer {
  if (typeof settings?.after !== 'number' || Number.isNaN(settings.after))
    throw settingFailure(
      `retryLater needs a delay such as { after: seconds(30) }, but after is ${describeType(settings?.after)}`,
    );
  checkRequestFields('retryLater', settings, { after: true, reason: true });
  if (settings.after <= durations.maxVisibilityTimeout)
    return createAnswer({ ...settings, kind: 'retry-later' });
  throw fatal(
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

/** Stands for a handler that has returned nothing, or a value that is ignored. */
export const plainDone: Answer<'done'> = createAnswer({ kind: 'done' });

/**
 * Turns the answer of a `fifoHandler` or a `streamHandler` into an outcome.
 *
 * @throws Failure `no-answer` if it is neither of an allowed kind nor a value to ignore
 */
export function decidePlainOutcome(
  allowedKinds: readonly ('done' | 'retry-later')[],
  returned: unknown,
): Outcome {
  const answer = isAnswer<Answer<'done'> | RetryLaterAnswer>(returned, allowedKinds)
    ? returned
    : requireSuccess(returned);
  return answer.kind === 'done' ? { kind: 'done' } : { kind: 'deferred', delay: answer.after };
}

/** Checks what the user's code returned. @throws Failure `no-answer` if it is neither an answer nor a value to ignore */
export function requireAnswer(returned: unknown): CheckedAnswer {
  return isMessageAnswer(returned) ? returned : requireSuccess(returned);
}

/** Applies the rule of {@link HandlerPromise}. The error leaves out the value, which may be personal data. */
function requireSuccess(returned: unknown): Answer<'done'> {
  const parts = listParts(returned);
  silenceRejections(parts);
  const results = Array.isArray(returned) ? returned.map(unwrapSettled) : [returned];
  const problem = [...results.map(explainBadResult), ...parts.map(explainBadPart)].find(Boolean);
  if (problem === undefined) return plainDone;
  throw fatal('no-answer', `the handler's result is or holds ${problem}`);
}

/** Lists a value and all that its lists and plain objects hold. It runs no getter, and skips the insides of instances. */
function listParts(value: unknown): readonly unknown[] {
  // The loop also visits what it adds to the set, and only once, so a cycle ends.
  const parts = new Set([value]);
  for (const part of parts)
    if (Array.isArray(part) || part?.constructor?.name === 'Object')
      for (const field of Object.values(Object.getOwnPropertyDescriptors(part)))
        parts.add(field.value);
  return [...parts];
}

/** An unhandled rejection would end the process, and with it the work of other groups. */
function silenceRejections(values: readonly unknown[]): void {
  // Other thenables are left alone, because `then` would start the query of a library such as Knex.
  for (const value of values) if (isPromise(value)) value.catch(() => {});
}

/** Turns a result of `Promise.allSettled` into its value, or into `false`. Unlike a rejected order, it has no id. */
function unwrapSettled(result: unknown): unknown {
  const fields = Object(result);
  if (fields.status === 'rejected' && Object.keys(fields).join() === 'status,reason') return false;
  return fields.status === 'fulfilled' ? fields.value : result;
}

const throwAdvice = 'Throw an error to fail the message, or return nothing if it is done';

function explainBadResult(result: unknown): string | undefined {
  const fields = Object(result);
  if ([result, fields.ok, fields.success].includes(false) || fields.statusCode >= 400)
    return `false, a rejection or a failed response. ${throwAdvice}`;
  if ('batchItemFailures' in fields || 'itemIdentifier' in fields)
    return `a batch response. ${throwAdvice}`;
  if (typeof result === 'function') return 'a function. Call it';
  if (hasAnswerMark(result) || fields.kind === 'retry-later' || Array.isArray(fields.writes))
    return 'writes or a delay that would have no effect. Return done({ writes }) or retryLater(…) unchanged';
  return undefined;
}

function explainBadPart(part: unknown): string | undefined {
  const fields = Object(part);
  if (isError(part)) return `an error. ${throwAdvice}`;
  if (typeof fields.then === 'function') return 'a promise. Await it, as with Promise.all';
  if (/Iterator|Generator$/.test(fields[Symbol.toStringTag])) return 'an iterator. Loop over it';
  return undefined;
}

/** How `handleBatch` ended for one message. */
export type BatchResult = CheckedAnswer | { readonly kind: 'threw'; readonly error: unknown };

/** Checks what `handleBatch` returned for `count` messages. @throws Failure `no-answer` */
export function requireBatchResults(returned: unknown, count: number): readonly BatchResult[] {
  if (!Array.isArray(returned)) return expandSingleResult(count, returned);
  silenceRejections(listParts(returned));
  if (returned.some(isPromise))
    throw fatal('no-answer', 'handleBatch returned an array of promises. Await them first');
  // `Array(count)` has gaps until it is filled, and a message that was forgotten must not pass for done.
  if (Object.keys(returned).length < returned.length)
    throw fatal('no-answer', 'handleBatch returned an array with gaps. Set each of its results');
  const results = returned.map((result) => requireBatchResult(result));
  const lastKind = results.at(-1)?.kind;
  // A list of nothing but errors may have been filtered, and then its positions would blame the wrong messages.
  const mayEndEarly =
    lastKind === 'retry-later' ||
    (lastKind === 'threw' && results.some(({ kind }) => kind !== 'threw'));
  if (results.length === count || (results.length < count && mayEndEarly)) return results;
  throw fatal(
    'no-answer',
    `handleBatch must return one result per message (${count}), got ${results.length}. The list may end early only with an error or retryLater(…), and needs undefined for each success before that`,
  );
}

/** Applies one result to all messages. If this throws for several, `handleBatch` is called again for each one alone. */
function expandSingleResult(count: number, returned: unknown): readonly BatchResult[] {
  if (isError(returned)) throw returned;
  const result = requireAnswer(returned);
  if (result.kind !== 'done-with-writes' || count === 1) return Array(count).fill(result);
  // Each message has its own transaction, so a crash between two of them would lose or repeat shared writes.
  throw fatal(
    'no-answer',
    `handleBatch returned one done({ writes }) for ${count} messages. Return an array with the writes of each message`,
  );
}

/** No value is ignored here, because a list of ids or rows may be that of the messages that have failed. */
function requireBatchResult(result: unknown = plainDone): BatchResult {
  if (isMessageAnswer(result)) return result;
  if (isError(result)) return { kind: 'threw', error: result };
  throw fatal(
    'no-answer',
    `each result of handleBatch must be undefined, done({ writes }), retryLater(…) or an error, got ${describeType(result)}`,
  );
}

const isMessageAnswer = (value: unknown): value is CheckedAnswer =>
  isAnswer<CheckedAnswer>(value, ['done', 'done-with-writes', 'retry-later']);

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

function describeType(value: unknown): string {
  if (value === null || value === undefined || Number.isNaN(value)) return String(value);
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' ? 'another object' : `a ${typeof value}`;
}
