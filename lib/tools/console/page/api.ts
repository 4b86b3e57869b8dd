// Sends requests to the console's server. Their types come from the declarations of the operations.

import type { operations } from '../../operations/declarations/index.ts';
import type { RequestOf } from '../../operations/operation.ts';
import type { Answer } from '../answer.ts';
import type { Refusal } from '../routes.ts';
import { capitalize } from './format.ts';

type Declared = (typeof operations)[number];
type Named<Name> = Extract<Declared, { readonly name: Name }>;

export type ReadName = Exclude<Declared, { readonly kind: 'action' }>['name'];
export type ActionName = Extract<Declared, { readonly kind: 'action' }>['name'];
export type Request<Name extends ReadName | ActionName> = RequestOf<Named<Name>>;
export type Data<Name extends ReadName> =
  Named<Name> extends { read(...args: never): Promise<infer Result> } ? Result : never;

/** How many seconds we wait for an answer. One request to AWS takes up to 15 seconds to fail. */
export const timeouts = { read: 20, longRead: 60, action: 120 } as const;

export class RequestError extends Error {
  /** Whether the server has refused the request. Otherwise we don't know whether it has acted on it. */
  readonly isCertain: boolean;

  constructor(message: string, isCertain = false) {
    super(message);
    this.isCertain = isCertain;
  }
}

export function toApiUrl(path: string, query: object = {}): string {
  const entries = Object.entries(query).filter(
    ([, value]) => value !== undefined && value !== false,
  );
  const search = entries.length > 0 ? `?${new URLSearchParams(entries)}` : '';
  return new URL(`api/${path}${search}`, location.href).href;
}

/** Reads once, as for a click. To show data on a page, use `useRead`. */
export function readOnce<Name extends ReadName>(
  name: Name,
  request: Request<Name>,
): Promise<Answer<Data<Name>>> {
  return send(toApiUrl(name, request), timeouts.read);
}

export function post<Body>(path: string, request: object, timeout: number): Promise<Body> {
  const headers = { 'content-type': 'application/json' };
  return send(toApiUrl(path), timeout, { method: 'POST', headers, body: JSON.stringify(request) });
}

/** Returns the body of the response. @throws RequestError */
export async function send<Body>(
  url: string,
  timeout: number,
  init: RequestInit = {},
): Promise<Body> {
  const deadline = AbortSignal.timeout(timeout * 1_000);
  const signal = init.signal ? AbortSignal.any([init.signal, deadline]) : deadline;
  const { status, isJson, text } = await fetchText(url, { ...init, signal }).catch(() => {
    const problem = deadline.aborted
      ? `has not answered for ${timeout} seconds`
      : 'does not answer';
    throw new RequestError(`The console ${problem}. Is lanekeeper still running in your terminal?`);
  });
  // A console that is started again on the same port has another token.
  if (!isJson)
    throw new RequestError(
      `The console answered with HTTP ${status}, perhaps because it was restarted. Open the latest URL that lanekeeper printed in your terminal.`,
    );
  const body = JSON.parse(text) as Body & Partial<Refusal>;
  if (body.error?.isCertain === undefined) return body;
  throw new RequestError(capitalize(body.error.message), body.error.isCertain);
}

async function fetchText(url: string, init: RequestInit) {
  const response = await fetch(url, init);
  const isJson = response.headers.get('content-type')?.startsWith('application/json');
  return { status: response.status, isJson, text: await response.text() };
}
