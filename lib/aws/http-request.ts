// The SDK's own `NodeHttpHandler` would do this too. But Lambda doesn't provide that package, so each function would have
// to bundle and compile a second copy of it.

import type { Agent, ClientRequest, IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';

/** A signed request of the SDK. */
export interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number | undefined;
  readonly path: string;
  readonly query?: Readonly<Record<string, string | readonly string[] | null>> | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
}

/** How many milliseconds we wait for `100 Continue`. A proxy may never send it. */
const maxWaitForContinue = 1_000;

/** Sends requests over connections that stay open. Every request gets a socket at once. */
export class Connections {
  readonly #agents = new Map<string, Agent>();

  /** `response` resolves when the headers have arrived. `abort` rejects it with an error of your choice. */
  send(request: SdkRequest, body: SdkRequest['body'] | Readable) {
    const { method, protocol, hostname, port, path, query = {}, headers } = request;
    // An `import` of `node:http` would also load Node's WebSocket client.
    const http = process.getBuiltinModule(protocol === 'https:' ? 'node:https' : 'node:http');
    const agent = this.#agents.get(protocol) ?? new http.Agent({ keepAlive: true });
    this.#agents.set(protocol, agent);
    // In a URL, an IPv6 address has brackets.
    const host = hostname.startsWith('[') ? hostname.slice(1, -1) : hostname;
    const outgoing = http.request({
      agent,
      method,
      host,
      port,
      path: path + formatQuery(query),
      headers,
    });
    const response = new Promise<IncomingMessage>((resolve, reject) => {
      outgoing.on('response', resolve).on('error', reject);
    });
    const write = () => void (body instanceof Readable ? body.pipe(outgoing) : outgoing.end(body));
    if (outgoing.hasHeader('expect')) writeUnlessRefused(outgoing, write);
    else write();
    return { response, abort: (error: Error) => void outgoing.destroy(error) };
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }
}

function formatQuery(query: NonNullable<SdkRequest['query']>): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values].flat().map((value) => encode(name) + (value === null ? '' : `=${encode(value)}`)),
  );
  return pairs.length === 0 ? '' : `?${pairs.join('&')}`;
}

/** Escapes a text as its signature does, which also covers the five characters that JavaScript leaves alone. */
function encode(text: string): string {
  const toHex = (character: string) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(text).replace(/[!'()*]/g, toHex);
}

/**
 * The SDK announces a large upload with `Expect: 100-continue`, so that S3 can refuse it before the body is sent.
 * Otherwise we might see only a broken connection, and not the reason.
 */
function writeUnlessRefused(outgoing: ClientRequest, write: () => void): void {
  const stopWaiting = () => {
    clearTimeout(timer);
    outgoing.off('continue', goOn).off('response', onRefusal);
  };
  const goOn = () => {
    stopWaiting();
    write();
  };
  const onRefusal = (response: IncomingMessage) => {
    stopWaiting();
    // The server may still expect the body, so no other request can use this connection.
    response.once('end', () => outgoing.destroy());
  };
  const timer = setTimeout(goOn, maxWaitForContinue);
  outgoing.on('continue', goOn).on('response', onRefusal).on('close', stopWaiting);
}
