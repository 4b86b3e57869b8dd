import { describe, expect, it } from 'vitest';
import { hours, httpFailure, seconds } from '../../lib/index.ts';

describe('httpFailure', () => {
  it.each([
    { statuses: [202, 401, 408, 409, 423, 425, 429, 502, 503, 504, 522, 524, 529], action: 'wait' },
    { statuses: [302, 407, 421, 424, 460, 499, 500, 501, 505], action: 'retry' },
    { statuses: [400, 402, 403, 404, 410, 412, 413, 422, 451], action: 'give-up' },
  ])('gives $statuses the action $action', ({ statuses, action }) => {
    for (const status of statuses)
      expect(httpFailure(new Response(null, { status }))).toMatchObject({
        action,
        code: `http-${status}`,
        message: `the server answered ${status}`,
        facts: { status },
      });
  });

  it.each([
    ['120', seconds(120)],
    ['Tue, 03 Mar 2026 10:01:30 GMT', seconds(90)],
    ['999999999', hours(12)],
    ['Tue, 03 Mar 2026 09:00:00 GMT', undefined],
    ['-5', undefined],
    ['soon', undefined],
    ['', undefined],
  ])('reads a Retry-After of "%s"', (text, retryAfter) => {
    const headers = { 'Retry-After': text, Date: 'Tue, 03 Mar 2026 10:00:00 GMT' };

    expect(httpFailure(new Response(null, { status: 429, headers })).retryAfter).toBe(retryAfter);
  });

  it.each([403, 409, 413, 500])('waits after %i if the server says when to try again', (status) => {
    const failure = httpFailure(new Response(null, { status, headers: { 'Retry-After': '30' } }));

    expect(failure).toMatchObject({ action: 'wait', retryAfter: seconds(30) });
  });

  it.each([
    [403, '0', 'wait'],
    [403, '4999', 'give-up'],
    [404, '0', 'give-up'],
  ])('gives %i with %s requests left the action %s', (status, left, action) => {
    const headers = { 'X-RateLimit-Remaining': left };

    expect(httpFailure(new Response(null, { status, headers }))).toMatchObject({ action });
  });

  it('shows no password, path or query of the URL', () => {
    const url = 'https://ada:secret@partner.example:8443/hooks/secret?key=secret#secret';

    const failure = httpFailure({ status: 503, url, headers: new Headers() });

    expect(failure.message).toBe('https://partner.example:8443 answered 503');
    expect(JSON.stringify(failure)).not.toContain('secret');
  });

  it('keeps the body private without a detail', () => {
    const failure = httpFailure(new Response('secret', { status: 422 }));

    expect(failure.message).toBe('the server answered 422');
    expect(JSON.stringify(failure)).not.toContain('secret');
  });

  it.each([
    ['on one line', '{\r\n\t"error": "no IBAN"\n}\n', ': { "error": "no IBAN" }'],
    ['without control characters', '\u001b[2Jno\u202e\0', ': \\u001b[2Jno\\u202e\\u0000'],
    ['cut short', '€'.repeat(100_000), `: ${'€'.repeat(164)} …`],
    ['as JSON if it is no text', JSON.parse('{"field":"iban"}'), ': {"field":"iban"}'],
    ['only if it has text', ' \n', ''],
  ])('adds the detail %s', (_, detail, ending) => {
    const { message } = httpFailure(new Response(null, { status: 422 }), { detail });

    expect(message).toBe(`the server answered 422${ending}`);
  });

  it.each([402, 422, 429, 500])('treats %i the same with a detail', (status) => {
    const response = new Response(null, {
      status,
      headers: status === 429 ? { 'Retry-After': '9' } : {},
    });
    const plain = httpFailure(response);

    expect({ ...httpFailure(response, { detail: 'no' }), message: plain.message }).toEqual({
      ...plain,
    });
  });
});
