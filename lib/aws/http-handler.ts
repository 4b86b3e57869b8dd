import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { NodeHttpHandler } from '@smithy/node-http-handler';
import { durations } from '../core/resources/timeouts-and-sizes.ts';
import type { Duration } from '../core/time.ts';
import { createProxyAgent } from './proxy.ts';

type Handle = NodeHttpHandler['handle'];

interface Timeouts {
  /** How long a request may make no progress before its response begins. @default 5 seconds */
  readonly request?: Duration;
  /** How long the reader of a response may wait for the next bytes. @default 5 seconds */
  readonly response?: Duration;
}

/** How much of a request the operating system may buffer before it sends it (Linux's `tcp_wmem`). */
const maxBufferedBytes = 4 * 1024 * 1024;
/** The slowest network that we allow for, which is 1 Mbit/s. */
const slowestBytesPerMillisecond = 125;

const chunkSize = 64 * 1024;
const checkInterval = 250;

/**
 * Sends the requests of an AWS SDK client, and ends a request with a `TimeoutError` only if it makes no progress. The
 * SDK's own timeouts would also end a request that waits for a socket, or an upload that is merely large.
 *
 * We don't limit the number of sockets here, because `request-pool.ts` already limits the number of parallel requests.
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

  /**
   * Returns how long a request may show no progress. We can't see the operating system send the bytes in its buffer, so
   * a slow upload can look stuck. We therefore allow extra time for those bytes, for example about 8 seconds for 1 MB.
   */
  #getRequestTimeout(): number {
    const bufferedBytes = Math.min(this.#unansweredBytes, maxBufferedBytes);
    return this.#timeouts.request + bufferedBytes / slowestBytesPerMillisecond;
  }
}

/** Passes a body to the socket in chunks, so that we can measure the progress of the upload. */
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

/** Ends the download of a response's body if no bytes arrive for the length of the timeout. */
function watchResponse(host: string, body: IncomingMessage, timeout: Duration): void {
  if (body.complete) return;
  const stopWatching = watchProgress(host, {
    measure: () => body.socket?.bytesRead,
    // While received bytes are waiting to be read, the download may pause through no fault of the network.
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
 * Checks regularly for progress, and calls `onTimeout` if there is none for too long. Returns a function to stop that.
 *
 * We count the checks instead of reading a clock. While the user's code blocks the event loop, we can neither send a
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
    // We never lower the timeout. Suppose that a large upload uses all the bandwidth, and stalls this request. When the
    // upload ends, `getTimeout` drops, and the idle time that the upload has caused could suddenly exceed it.
    timeout = Math.max(timeout, getTimeout());
    if (idleTime < timeout) return;
    clearInterval(timer);
    // On AWS, the host tells the user which service and region are affected.
    const error = new Error(
      `a request to ${host} made no progress for ${idleTime} ms, so it was aborted. If this keeps happening, check the network connection to that host`,
    );
    // The SDK retries an error with this name.
    onTimeout(Object.assign(error, { name: 'TimeoutError', code: 'ETIMEDOUT' }));
  }, checkInterval).unref();
  return () => clearInterval(timer);
}
