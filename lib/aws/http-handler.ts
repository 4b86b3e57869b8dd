import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { durations } from '../core/resources/resources.ts';
import type { Duration } from '../core/time.ts';
import { createProxyAgent } from './proxy.ts';

type Handle = NodeHttpHandler['handle'];

interface Timeouts {
  /** How long a request may make no progress before its response begins. @default 5 seconds */
  readonly request?: Duration;
  /** How long the reader of a response may wait for the next bytes. @default 5 seconds */
  readonly response?: Duration;
}

/**
 * The operating system buffers up to 4 MiB of a request (Linux's `tcp_wmem`), and doesn't tell us how much of that it
 * has sent. So the timeout grows by the time that the requests without a response would need at 1 Mbit/s.
 */
const maxBufferedBytes = 4 * 1024 * 1024;
const slowestBytesPerMillisecond = 125;

const chunkSize = 64 * 1024;
const checkInterval = 250;

/**
 * Sends the requests of an SDK client, and ends one with a `TimeoutError` only when it makes no progress. The SDK's own
 * timeouts would also end a request that waits for a socket, or an upload that is merely large.
 *
 * Every request gets a socket at once. `request-pool.ts` limits how many are sent at a time.
 */
export class HttpHandler extends NodeHttpHandler {
  readonly #timeouts: Required<Timeouts>;
  /** The size of all requests that have no response yet. They share the network's bandwidth. */
  #unansweredBytes = 0;

  constructor(timeouts: Timeouts = {}) {
    const agent = { maxSockets: Number.POSITIVE_INFINITY };
    super({ httpAgent: agent, httpsAgent: createProxyAgent() ?? agent, socketTimeout: 0 });
    const { requestTimeout } = durations;
    this.#timeouts = { request: requestTimeout, response: requestTimeout, ...timeouts };
  }

  override async handle(...[request, options]: Parameters<Handle>): ReturnType<Handle> {
    const size = Number(request.headers['content-length'] ?? 0);
    const upload = size > chunkSize ? streamBody(request.body) : undefined;
    const timeout = new AbortController();
    const stopWatching = watchProgress(request.hostname, {
      measure: () => upload?.countSentBytes(),
      getTimeout: () => this.#getRequestTimeout(),
      onTimeout: (error) => timeout.abort(error),
    });
    this.#unansweredBytes += size;
    try {
      const result = await super.handle(
        // The SDK sends the same request object again in a retry, so its body must stay as it is.
        { ...request, body: upload?.stream ?? request.body } as typeof request,
        { ...options, abortSignal: timeout.signal },
      );
      watchResponse(request.hostname, result.response.body, this.#timeouts.response);
      return result;
    } catch (error) {
      throw timeout.signal.reason ?? error;
    } finally {
      this.#unansweredBytes -= size;
      stopWatching();
    }
  }

  #getRequestTimeout(): number {
    const bufferedBytes = Math.min(this.#unansweredBytes, maxBufferedBytes);
    return this.#timeouts.request + bufferedBytes / slowestBytesPerMillisecond;
  }
}

/** Hands a body to the socket in chunks, so that we see how far it has got. */
function streamBody(body: string | Uint8Array) {
  const bytes = typeof body === 'string' ? Buffer.from(body) : body;
  let offset = 0;
  function* readChunks() {
    for (; offset < bytes.length; offset += chunkSize)
      yield bytes.subarray(offset, offset + chunkSize);
  }
  const stream = Readable.from(readChunks(), { objectMode: false });
  return { stream, countSentBytes: () => offset };
}

function watchResponse(host: string, body: IncomingMessage, timeout: Duration): void {
  if (body.complete) return;
  const stopWatching = watchProgress(host, {
    measure: () => body.socket?.bytesRead,
    // A download pauses while its reader is busy. That is no fault of the network.
    isPaused: () => body.complete || body.readableLength > 0,
    getTimeout: () => timeout,
    onTimeout: (error) => body.destroy(error),
  });
  body.once('close', stopWatching);
}

interface Watch {
  /** Returns a number that changes with any progress. */
  measure(): number | undefined;
  isPaused?(): boolean;
  getTimeout(): number;
  onTimeout(error: Error): void;
}

/**
 * Returns a function that stops watching. The error names the host, which on AWS shows the service and its region.
 *
 * It counts its checks instead of reading a clock. While the user's code blocks the event loop, we can neither send a
 * request nor see its response, and that time must not count against the request.
 */
function watchProgress(host: string, { measure, isPaused, getTimeout, onTimeout }: Watch) {
  let last = measure();
  let idleTime = 0;
  let timeout = getTimeout();
  const timer = setInterval(() => {
    const current = measure();
    idleTime = current !== last || isPaused?.() ? 0 : idleTime + checkInterval;
    last = current;
    // The timeout never shrinks. When another upload ends, this request has already spent time waiting behind it.
    timeout = Math.max(timeout, getTimeout());
    if (idleTime < timeout) return;
    clearInterval(timer);
    const error = new Error(`a request to ${host} made no progress for ${idleTime} ms`);
    // The SDK retries an error with this name.
    onTimeout(Object.assign(error, { name: 'TimeoutError', code: 'ETIMEDOUT' }));
  }, checkInterval).unref();
  return () => clearInterval(timer);
}
