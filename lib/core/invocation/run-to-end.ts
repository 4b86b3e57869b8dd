/*
 * Code that returns has not always finished:
 * 1. A job passes its signal to a library that streams a text.
 * 2. The time is up, and the signal fires. The library ends the stream without an error.
 * 3. The job returns half of the text as its result.
 *
 * We can't tell that from work that has ended just in time. So we accept a late result only from code that never read
 * its signal, and therefore can't have stopped because of it.
 */

import { throwIfAborted } from './on-abort.ts';

interface RunOptions {
  /** Whether a value counts even after the signal, because it says which work is left. @default none does */
  readonly staysValid?: (returned: unknown) => boolean;
  /** A job and its steps share one signal, and so keep this record themselves. @default a record of this call alone */
  readonly reads?: SignalReads;
}

/** Remembers whether code has read its signal. */
interface SignalReads {
  record(): void;
  hasAny(): boolean;
}

const unwatchedField = Symbol.for('lanekeeper.unwatched');

/**
 * Calls the user's code with its context.
 *
 * @throws the signal's reason, if the code has read `context.signal` and returns after that has fired
 */
export async function runToEnd<Context extends { readonly signal: AbortSignal }>(
  context: Context,
  code: (context: Context) => unknown,
  { staysValid, reads = createReads() }: RunOptions = {},
): Promise<unknown> {
  const { signal } = context;
  const watched = new Proxy(context, {
    get(target, field) {
      if (field === 'signal') reads.record();
      return field === unwatchedField ? target : Reflect.get(target, field);
    },
  });
  const returned = await code(watched);
  if (reads.hasAny() && !staysValid?.(returned)) throwIfAborted(signal);
  return returned;
}

function createReads(): SignalReads {
  let hasRead = false;
  return {
    record() {
      hasRead = true;
    },
    hasAny: () => hasRead,
  };
}

/** For a context that the user's code passes back to us. Reads of the result don't count as reads of that code. */
export function unwatch<Context>(
  context: Context & { readonly [unwatchedField]?: Context },
): Context {
  return context?.[unwatchedField] ?? context;
}
