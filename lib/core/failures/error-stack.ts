import type { Fields } from '../values/fields.ts';
import { listErrors } from './error-chain.ts';
import type { Failure } from './failure.ts';

/** These limits keep a log line to a few KB. */
const maxErrors = 5;
const maxFrames = 20;

/**
 * Shows where the errors behind a failure were thrown: the name, code and stack frames of each. Returns `undefined` if
 * there is none, as when the code has thrown `permanent(…)` on purpose.
 *
 * It leaves out their messages, because those of drivers and parsers quote the values that they have refused.
 */
export function formatStack({ cause }: Failure): string | undefined {
  try {
    const errors = listErrors(cause).filter(({ stack }) => typeof stack === 'string');
    return errors.slice(0, maxErrors).map(formatFrames).join('\nCaused by: ') || undefined;
  } catch {
    // Even reading a property can throw, and the failure must still be logged.
    return undefined;
  }
}

function formatFrames({ name, code, message, stack }: Fields): string {
  const hasCode = code !== undefined && /^[\w.-]{1,64}$/.test(String(code));
  // A stack begins with the message, whose lines may look like frames.
  const text = String(stack).replace(`: ${message}\n`, '\n');
  const frames = text.match(/^ +at .*(:\d+:\d+\)?|\((<anonymous>|index \d+)\))$/gm) ?? [];
  return [hasCode ? `${name} (${code})` : name, ...frames.slice(0, maxFrames)].join('\n');
}
