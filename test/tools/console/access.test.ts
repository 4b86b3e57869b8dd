import { describe, expect, it } from 'vitest';
import { checkAccess } from '../../../lib/tools/console/access.ts';

type TestRequest = Readonly<Record<string, string | undefined>>;

const get: TestRequest = { method: 'GET', url: '/secret/', host: '127.0.0.1:4000' };
const post: TestRequest = {
  ...get,
  method: 'POST',
  url: '/secret/api/actions/job',
  origin: 'http://127.0.0.1:4000',
  'content-type': 'application/json',
};

function check({ method, url, ...headers }: TestRequest) {
  return checkAccess({ method, url, headers }, 4000, 'secret');
}

describe('access to the console', () => {
  it.each([
    ['a request for the page', get],
    ['the host name localhost', { ...get, host: 'localhost:4000' }],
    ['a request for a style sheet', { ...get, url: '/secret/main.css?v=1' }],
    ['a POST from its own page', post],
  ])('allows %s', (_, request) => {
    expect(check(request)).toEqual({ kind: 'allowed' });
  });

  it.each([
    [421, 'another host name, as in DNS rebinding', { ...get, host: 'evil.example:4000' }],
    [421, 'another port', { ...get, host: '127.0.0.1:4001' }],
    [421, 'a missing Host header', { ...get, host: undefined }],
    [403, 'a missing token', { ...get, url: '/' }],
    [403, 'a wrong token', { ...get, url: '/secreT/' }],
    [403, 'a truncated token', { ...get, url: '/secre/' }],
    [403, 'a token in the query string', { ...get, url: '/?token=secret' }],
    [403, 'a GET from another origin', { ...get, origin: 'http://127.0.0.1:3000' }],
    [403, 'a POST from another origin', { ...post, origin: 'https://evil.example' }],
    [403, 'a POST from an opaque origin', { ...post, origin: 'null' }],
    [403, 'a POST without an Origin header', { ...post, origin: undefined }],
    [415, 'a POST from an HTML form', { ...post, 'content-type': 'text/plain' }],
    [415, 'a POST without a Content-Type', { ...post, 'content-type': undefined }],
    [405, 'an unsupported method', { ...post, method: 'DELETE' }],
  ])('responds with %i to %s', (status, _, request) => {
    expect(check(request)).toEqual({ kind: 'denied', status, reason: expect.any(String) });
  });
});
