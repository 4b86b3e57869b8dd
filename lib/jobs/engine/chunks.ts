import { type Failure, fatal } from '../../core/failures/failure.ts';
import { toFields } from '../../core/values/fields.ts';
import { isBytes } from '../../core/values/json.ts';
import type { Bytes } from '../candidates.ts';

/** Encodes the chunks of an object one by one, so that a large object never has to fit into memory. */
export async function* encodeChunks(
  data: Bytes | AsyncIterable<Bytes>,
  beforeSend?: () => Promise<void>,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of joinCharacters(toIterable(data))) {
    await beforeSend?.();
    // The types of Node.js streams allow any chunk, so it is checked here.
    if (typeof chunk !== 'string' && !isBytes(chunk)) throw notBytesFailure(chunk);
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    if (bytes.byteLength > 0) yield bytes;
  }
  await beforeSend?.();
}

/** A text may be cut into chunks in the middle of an emoji. Its first half then waits for the next chunk. */
async function* joinCharacters(
  chunks: Iterable<Bytes> | AsyncIterable<Bytes>,
): AsyncGenerator<Bytes> {
  let half = '';
  for await (const chunk of chunks) {
    if (typeof chunk === 'string') {
      const text = half + chunk;
      half = /[\ud800-\udbff]/.exec(text.slice(-1))?.[0] ?? '';
      yield text.slice(0, text.length - half.length);
    } else {
      yield* half === '' ? [chunk] : [half, chunk];
      half = '';
    }
  }
  if (half !== '') yield half;
}

function toIterable(data: Bytes | AsyncIterable<Bytes>): Iterable<Bytes> | AsyncIterable<Bytes> {
  if (typeof data === 'string' || isBytes(data)) return [data];
  if (Symbol.asyncIterator in toFields(data) || Symbol.iterator in toFields(data)) return data;
  throw notBytesFailure(data);
}

function notBytesFailure(value: unknown): Failure {
  return fatal(
    'file-not-bytes',
    `job.writeFile(…) accepts a string, a Uint8Array or an iterable of these, got ${value === null ? 'null' : typeof value}`,
  );
}
