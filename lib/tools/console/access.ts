import { randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { isEqualInConstantTime } from '../constant-time.ts';

/**
 * Allows only requests that know the token and don't come from another website.
 *
 * The Host check prevents DNS rebinding. The token keeps out other websites and other users of this machine. The checks
 * of Origin and Content-Type prevent cross-site request forgery.
 */
export function checkAccess(
  { method, url = '', headers }: Pick<IncomingMessage, 'method' | 'url' | 'headers'>,
  port: number,
  token: string,
) {
  const { host = 'none', origin, 'content-type': contentType = 'none' } = headers;
  const [, urlToken = ''] = /^\/([^/?]*)\//.exec(url) ?? [];
  const deny = (status: 403 | 405 | 415 | 421, reason: string) =>
    ({ kind: 'denied', status, reason }) as const;

  if (![`127.0.0.1:${port}`, `localhost:${port}`].includes(host))
    return deny(421, `the Host header must be 127.0.0.1:${port}, got ${host}`);
  if (origin !== undefined && origin !== `http://${host}`)
    return deny(403, `the console accepts requests only from its own page, not from ${origin}`);
  if (!isEqualInConstantTime(urlToken, token))
    return deny(403, 'the URL has no valid token. Open the URL that lanekeeper printed');
  if (method === 'GET') return { kind: 'allowed' } as const;

  if (method !== 'POST') return deny(405, `the method must be GET or POST, got ${method}`);
  if (origin === undefined) return deny(403, 'a POST request must have an Origin header');
  if (!/^application\/json\b/.test(contentType))
    return deny(415, `the Content-Type must be application/json, got ${contentType}`);
  return { kind: 'allowed' } as const;
}

export const createToken = (): string => randomBytes(16).toString('base64url');

export const securityHeaders = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cross-origin-opener-policy': 'same-origin',
  'cache-control': 'no-store',
} as const;
