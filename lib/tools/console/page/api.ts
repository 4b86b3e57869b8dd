import { hc } from 'hono/client';
import type { ConsoleApi, Refusal } from '../routes.ts';
import { capitalize } from './format.ts';

/** The server's routes. Pass a call to {@link readBody} to get its result. */
export const api = hc<ConsoleApi>(new URL('api', location.href).href);

/**
 * Returns the body of a response. If the server has refused the request, it throws an error with the server's message.
 */
export async function readBody<Body>(
  request: Promise<{ readonly status: number; json(): Promise<Body> }>,
): Promise<Body> {
  const response = await request.catch(() => {
    throw new Error('The console does not answer. Is lanekeeper still running in your terminal?');
  });
  const body = await response.json().catch(() => {
    // A console that is started again on the same port has another token.
    throw new Error(
      `The console answered with HTTP ${response.status}, perhaps because it was restarted. Open the latest URL that lanekeeper printed in your terminal.`,
    );
  });
  const { error } = (body ?? {}) as Partial<Refusal>;
  if (error !== undefined) throw new Error(capitalize(error.message));
  return body;
}
