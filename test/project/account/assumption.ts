import assert, { AssertionError } from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { isFailure } from '../../../lib/core/failures/failure.ts';
import { type Duration, minutes } from '../../../lib/index.ts';
import { explainDenial, formatError, isDenial, isOnEmulator } from './clients.ts';
import type { Context } from './context.ts';

/** Something that AWS must do for lanekeeper to keep its guarantees. */
export interface Assumption {
  readonly id: string;
  readonly claim: string;
  /** Why we believe it. */
  readonly source: string;
  /** The file or files that rely on it. */
  readonly code: string | readonly string[];
  /** What the check does, or why there is none. */
  readonly method: string;
  /** Most checks run at the same time. These run alone, before or after the others. `logs` comes at the very end. */
  readonly phase?: 'first' | 'last' | 'logs';
  /** Returns what it has observed. It fails by `assert`, and throws {@link NotChecked} if it can't tell. */
  readonly check?: (context: Context) => Promise<string>;
}

export class NotChecked extends Error {}

export interface Result {
  readonly assumption: Assumption;
  /** `error` is a fault of this script or of its permissions, and says nothing about lanekeeper. */
  readonly kind: 'passed' | 'failed' | 'not checked' | 'error';
  readonly observed: string;
}

/** Runs a check, and decides whose fault its error is. */
export async function judge(
  assumption: Assumption,
  check: () => Promise<string>,
  signal: AbortSignal,
): Promise<Result> {
  try {
    signal.throwIfAborted();
    return { assumption, kind: 'passed', observed: await check() };
  } catch (error) {
    const cause = signal.aborted ? new NotChecked('The test was interrupted.') : error;
    return { assumption, ...classifyError(cause) };
  }
}

function classifyError(error: unknown): Omit<Result, 'assumption'> {
  if (error instanceof NotChecked) return { kind: 'not checked', observed: error.message };
  if (error instanceof AssertionError) return { kind: 'failed', observed: error.message };
  const text = formatError(error);
  if (isDenial(text)) return { kind: 'error', observed: explainDenial(text) };
  // lanekeeper's own client has refused something, or could not understand an answer.
  const isOfProduct = isFailure(error) && error.action === 'give-up';
  return { kind: isOfProduct ? 'failed' : 'error', observed: text };
}

interface Wait<Value> {
  /** Completes the sentence "Waited in vain for …". */
  readonly what: string;
  readonly read: () => Promise<Value>;
  readonly until: (value: Value) => boolean;
  /** @default 6 minutes, because a new mapping can take minutes to start. 15 on an emulator, whose machine may be busy */
  readonly timeout?: Duration;
}

/** Reads a value until it is as expected. @throws AssertionError with the last value */
export async function waitFor<Value>(signal: AbortSignal, wait: Wait<Value>): Promise<Value> {
  const { what, read, until, timeout = minutes(isOnEmulator() ? 15 : 6) } = wait;
  const start = Date.now();
  for (;;) {
    const value = await outlast(signal, read);
    if (until(value)) return value;
    const waited = Date.now() - start;
    if (waited > timeout)
      assert.fail(
        `Waited ${formatSeconds(waited)} in vain for ${what}. Last seen: ${JSON.stringify(value)}`,
      );
    await sleep(Math.min(50 + waited / 10, 3_000), undefined, { signal });
  }
}

/** lanekeeper gives a request 5 seconds, which a slow connection or a busy emulator can exceed. */
export const isTimeout = (text: string): boolean =>
  /made no progress|ETIMEDOUT|ECONNRESET/.test(text);

/** Repeats a call that may safely run twice, if it has timed out. */
export async function outlast<Value>(
  signal: AbortSignal,
  call: () => Promise<Value>,
): Promise<Value> {
  for (let attempt = 1; ; attempt++)
    try {
      return await call();
    } catch (error) {
      if (attempt === 10 || !isTimeout(formatError(error))) throw error;
      await sleep(1_000, undefined, { signal });
    }
}

export const formatSeconds = (milliseconds: number): string =>
  `${(milliseconds / 1_000).toFixed(1)} s`;
