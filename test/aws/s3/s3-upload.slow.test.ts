import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import { partSize, splitIntoParts } from '../../../lib/aws/s3/s3-upload.ts';
import { useFakeCredentials } from '../support/credentials.ts';
import { mebibyte } from '../support/fixtures.ts';
import { startStubEndpoint } from '../support/stub-endpoint.ts';

useFakeCredentials();

async function* createChunks(sizes: readonly number[]): AsyncGenerator<Uint8Array> {
  for (const [i, size] of sizes.entries()) yield new Uint8Array(size).fill(i + 1);
}

/** Returns the size and the `isLast` flag of each part, and the bytes of all parts. */
async function split(sizes: readonly number[]) {
  const parts: [number, boolean][] = [];
  const bytes: Uint8Array[] = [];
  for await (const part of splitIntoParts(createChunks(sizes))) {
    parts.push([part.bytes.byteLength, part.isLast]);
    bytes.push(part.bytes.slice());
  }
  return { parts, bytes: Buffer.concat(bytes) };
}

describe('the parts of a source', () => {
  it.each<[string, number[], [number, boolean][]]>([
    ['no chunks', [], [[0, true]]],
    ['empty chunks', [0, 0], [[0, true]]],
    ['a few bytes', [3, 4], [[7, true]]],
    ['exactly one part', new Array(8).fill(mebibyte), [[partSize, true]]],
    [
      'one byte more',
      [...new Array(8).fill(mebibyte), 1],
      [
        [partSize, false],
        [1, true],
      ],
    ],
    [
      'one chunk that fills several parts',
      [3 * partSize],
      [
        [partSize, false],
        [partSize, false],
        [partSize, true],
      ],
    ],
  ])('are cut at 8 MiB, and the last one is marked: %s', async (_, sizes, expected) => {
    expect((await split(sizes)).parts).toEqual(expected);
  });

  it('contain exactly the bytes of the source, whatever its chunk sizes', async () => {
    const chunkSizes = fc.array(fc.oneof(fc.nat(200_000), fc.nat(3 * partSize)), { maxLength: 6 });

    await fc.assert(
      fc.asyncProperty(chunkSizes, async (sizes) => {
        const source = Buffer.concat(sizes.map((size, i) => new Uint8Array(size).fill(i + 1)));

        expect((await split(sizes)).bytes.equals(source)).toBe(true);
      }),
      { numRuns: 20 },
    );
  });

  it('share one buffer, so that an upload needs memory for only one part', async () => {
    const buffers = new Set<ArrayBufferLike>();

    for await (const { bytes } of splitIntoParts(createChunks(new Array(40).fill(mebibyte))))
      buffers.add(bytes.buffer);

    expect(buffers.size).toBe(1);
  });
});

it('throws the network error of a large source, and does not blame S3', async () => {
  const body = '<Result><UploadId>1</UploadId></Result>';
  await using endpoint = await startStubEndpoint(() => ({ body }));
  const { bucket } = onAws({ endpoint: endpoint.url, bucket: 'files' });
  const error = new DOMException('the partner is too slow', 'TimeoutError');
  async function* download() {
    yield* createChunks([partSize + 1]);
    throw error;
  }

  const upload = bucket.create('a', download(), { contentType: 'text/plain', uploadId: 'a' });

  await expect(upload).rejects.toBe(error);
});
