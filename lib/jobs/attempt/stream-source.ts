import { isErrored, isReadable, Readable } from 'node:stream';
import { fatal } from '../../core/failures/failure.ts';
import type { Bytes } from '../candidates.ts';

export const isStream = (data: unknown): data is AsyncIterable<Bytes> =>
  typeof data === 'object' && data !== null && Symbol.asyncIterator in data;

/** The stream or generator that a job's code has passed to `job.writeFile`. */
export class StreamSource implements AsyncIterable<Bytes> {
  /** Whether it has given its last chunk, or has thrown an error of its own. */
  hasEnded = false;
  readonly #stream: AsyncIterable<Bytes>;
  #chunks: AsyncIterator<Bytes> | undefined;

  constructor(stream: AsyncIterable<Bytes>) {
    this.#stream = stream;
  }

  /** @throws Failure `file-stream-consumed` */
  [Symbol.asyncIterator](): AsyncIterator<Bytes> {
    if (hasLostBytes(this.#stream as Readable))
      throw fatal(
        'file-stream-consumed',
        'job.writeFile(…) got a stream whose bytes have already gone to another reader. Pass the stream as soon as you have it, or pass the bytes that you have read',
      );
    const chunks = this.#stream[Symbol.asyncIterator]();
    this.#chunks = chunks;
    return {
      next: () => this.#read(chunks),
      return: async () => chunks.return?.() ?? { done: true, value: undefined },
    };
  }

  async #read(chunks: AsyncIterator<Bytes>): Promise<IteratorResult<Bytes>> {
    try {
      const result = await chunks.next();
      this.hasEnded = result.done === true;
      return result;
    } catch (error) {
      this.hasEnded = true;
      throw error;
    }
  }

  /** Closes it after a failed upload. A `pipeline` or a `pipeTo` that fills it then throws this error. */
  close(error: unknown): void {
    const [stream, chunks] = [this.#stream, this.#chunks];
    if (this.hasEnded || chunks === undefined) return;
    // An `error` event without a listener would end the process.
    if (isNodeStream(stream)) stream.on('error', () => {}).destroy(error);
    // A web stream takes the argument as its reason. We don't wait, because a stalled source never answers.
    Promise.resolve(chunks.return?.(error)).catch(() => {});
  }
}

/**
 * A stream that was read to its end would make an empty file, and one that flows to a `data` listener a file without its
 * beginning. One that has failed doesn't count, because reading it throws its error.
 */
function hasLostBytes(stream: Readable): boolean {
  if (!Readable.isDisturbed(stream) || isErrored(stream)) return false;
  // A web stream has neither of these fields.
  return stream.readableFlowing || (stream.readableEnded ?? !isReadable(stream));
}

interface NodeStream {
  on(event: 'error', listener: () => void): this;
  destroy(error: unknown): void;
}

/** Libraries such as archiver bring their own copy of Node's streams, so `instanceof` would miss them. */
const isNodeStream = (stream: object): stream is NodeStream =>
  'on' in stream && 'destroy' in stream;
