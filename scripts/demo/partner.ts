export interface PartnerRequest {
  readonly path: string;
  readonly body: Readonly<Record<string, unknown>>;
  readonly idempotencyKey: string | null;
}

/** Takes the place of the shop's partners in this process, until it is disposed. `answer` returns an HTTP status. */
export function fakePartner(answer: (request: PartnerRequest) => number): Disposable {
  const { fetch } = globalThis;
  process.env['PARTNER_URL'] ||= 'https://partner.example';
  globalThis.fetch = async (url, { body, headers } = {}) => {
    const status = answer({
      path: new URL(String(url)).pathname,
      body: JSON.parse(String(body)),
      idempotencyKey: new Headers(headers).get('idempotency-key'),
    });
    return new Response(null, { status });
  };
  return { [Symbol.dispose]: () => Object.assign(globalThis, { fetch }) };
}
