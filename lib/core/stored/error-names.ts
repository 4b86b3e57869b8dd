/*
 * The name of an error, with which its id begins. It must never change (see names.ts).
 *
 * This is not part of error-ids.ts, because the console's page needs it, and a browser can't load `node:crypto`.
 */

/** The parts of a failure from which we derive its name and its id. */
export interface ErrorTraits {
  readonly code: string;
  readonly message: string;
  readonly facts?: Readonly<Record<string, unknown>> | undefined;
  readonly expected?: boolean | undefined;
}

/** The codes that we give to errors without one. The message then begins with the error's name. */
const standInCodes: readonly string[] = [
  'handler-threw',
  'outage',
  'not-found',
  'unexpected-error',
];

/**
 * Returns the failure's code, such as `iban-closed`, or else the name of its error, such as `TypeError` or `ENOTFOUND`.
 * A thrown `TypeError` has the code `handler-threw`, which would tell operators nothing.
 */
export function nameError({ code, message, facts }: ErrorTraits): string {
  if (!standInCodes.includes(code)) return code;
  const connectionCode = facts?.['code'];
  if (typeof connectionCode === 'string') return connectionCode;
  return /^([\w.]{1,64}): /.exec(message)?.[1] ?? code;
}
