import { describe, expect, it } from 'vitest';
import { type Bucket, readText } from '../../../lib/core/ports/bucket.ts';
import { days, seconds } from '../../../lib/core/time.ts';

export interface BucketFixture {
  readonly bucket: Bucket;
  /** A key prefix that no other suite uses. */
  readonly prefix: string;
}

const metadata = { contentType: 'text/plain', uploadId: 'A' };

async function* bytes(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield new TextEncoder().encode(text);
}

async function* mebibytes(count: number): AsyncGenerator<Uint8Array> {
  for (let i = 0; i < count; i++) yield new Uint8Array(1024 * 1024).fill(i);
}

/** The tests that every {@link Bucket} must pass. Each test uses its own keys. */
export function bucketContract(name: string, open: () => Promise<BucketFixture>): void {
  let testCount = 0;
  const setUp = async () => {
    const { bucket, prefix } = await open();
    testCount += 1;
    return { bucket, key: `${prefix}/${testCount}/object`, prefix: `${prefix}/${testCount}/` };
  };

  describe(`the bucket contract for ${name}`, () => {
    it('creates an object that head and open then return', async () => {
      const { bucket, key } = await setUp();

      const created = await bucket.create(key, bytes('a', 'bü'), metadata);

      expect(created).toMatchObject({
        kind: 'created',
        stored: { key, size: 4, contentType: 'text/plain', uploadId: 'A' },
      });
      expect(await bucket.head(key)).toEqual(created.kind === 'created' && created.stored);
      expect(await readText(bucket, key)).toBe('abü');
    });

    it('creates an empty object', async () => {
      const { bucket, key } = await setUp();

      const created = await bucket.create(key, bytes(), metadata);

      expect(created).toMatchObject({ kind: 'created', stored: { size: 0 } });
      expect(await readText(bucket, key)).toBe('');
    });

    it.each([
      ['other bytes', 'other', metadata],
      ['the same bytes of another attempt', 'abc', { ...metadata, uploadId: 'B' }],
    ])(
      'does not overwrite an object with %s, and describes the existing one',
      async (_, text, otherMetadata) => {
        const { bucket, key } = await setUp();
        const first = await bucket.create(key, bytes('abc'), metadata);

        const second = await bucket.create(key, bytes(text), otherMetadata);

        expect(second).toEqual({ kind: 'taken', stored: first.kind === 'created' && first.stored });
        expect(await readText(bucket, key)).toBe('abc');
      },
    );

    it('accepts a repeated upload with the same bytes and upload id', async () => {
      const { bucket, key } = await setUp();
      const first = await bucket.create(key, bytes('abc'), metadata);

      const again = await bucket.create(key, bytes('ab', 'c'), metadata);

      expect(again).toEqual(first);
    });

    it('lets exactly one of many concurrent uploads succeed', async () => {
      const { bucket, key } = await setUp();

      const all = await Promise.all(
        Array.from({ length: 20 }, (_, i) =>
          bucket.create(key, bytes(`from ${i}`), { ...metadata, uploadId: `A${i}` }),
        ),
      );

      const winners = all.filter(({ kind }) => kind === 'created');
      expect(winners).toHaveLength(1);
      expect(await bucket.head(key)).toEqual(winners[0]?.kind === 'created' && winners[0].stored);
    });

    it('lets the upload that finishes first win', async () => {
      const { bucket, key } = await setUp();
      let finish = (): void => {};
      const waiting = new Promise<void>((resolve) => {
        finish = resolve;
      });
      const slow = bucket.create(
        key,
        (async function* () {
          yield* bytes('slow');
          await waiting;
        })(),
        { ...metadata, uploadId: 'slow' },
      );

      const fast = await bucket.create(key, bytes('fast'), { ...metadata, uploadId: 'fast' });
      finish();

      expect(fast.kind).toBe('created');
      expect(await slow).toMatchObject({ kind: 'taken', stored: { uploadId: 'fast' } });
      expect(await readText(bucket, key)).toBe('fast');
    });

    it.each([1, 9])(
      'creates nothing and passes the error on if the source fails after %i MiB',
      async (count) => {
        const { bucket, key } = await setUp();
        const failing = (async function* () {
          yield* mebibytes(count);
          throw new RangeError('the source failed');
        })();

        await expect(bucket.create(key, failing, metadata)).rejects.toThrow('the source failed');

        expect(await bucket.head(key)).toBeUndefined();
        expect((await bucket.create(key, bytes('after'), metadata)).kind).toBe('created');
        expect(await readText(bucket, key)).toBe('after');
      },
    );

    it.each([1, 9])('does not show an unfinished upload after %i MiB', async (count) => {
      const { bucket, key, prefix } = await setUp();
      const seen: unknown[] = [];
      const source = (async function* () {
        yield* mebibytes(count);
        seen.push(await bucket.head(key), await listKeys(bucket, prefix));
        yield* bytes('end');
      })();

      await bucket.create(key, source, metadata);

      expect(seen).toEqual([undefined, []]);
      expect(await listKeys(bucket, prefix)).toEqual([key]);
    });

    it('uploads all parts of a large object', async () => {
      const { bucket, key } = await setUp();
      const mebibyte = 1024 * 1024;
      const source = (async function* () {
        for (let i = 0; i < 18; i++) yield new Uint8Array(mebibyte + 1).fill(i);
      })();

      const created = await bucket.create(key, source, metadata);

      expect(created).toMatchObject({ kind: 'created', stored: { size: 18 * (mebibyte + 1) } });
      const sums = new Array(18).fill(0);
      for await (const chunk of bucket.open(key)) for (const byte of chunk) sums[byte] += 1;
      expect(sums).toEqual(new Array(18).fill(mebibyte + 1));
    });

    it('does not overwrite a large object, and accepts its repeated upload', async () => {
      const { bucket, key } = await setUp();
      const first = await bucket.create(key, mebibytes(9), metadata);

      const other = await bucket.create(key, mebibytes(10), { ...metadata, uploadId: 'B' });
      const again = await bucket.create(key, mebibytes(9), metadata);

      expect(first.kind).toBe('created');
      expect(other).toEqual({ ...first, kind: 'taken' });
      expect(again).toEqual(first);
    });

    it('reports a missing object from head and open', async () => {
      const { bucket, key } = await setUp();

      expect(await bucket.head(key)).toBeUndefined();
      await expect(readText(bucket, key)).rejects.toMatchObject({ code: 'object-missing' });
    });

    it('lists the keys with a prefix in order', async () => {
      const { bucket, prefix } = await setUp();
      for (const name of ['b', 'a/2', 'a/1', 'Z', 'ü'])
        await bucket.create(`${prefix}${name}`, bytes('x'), metadata);
      const listed = async (start: string) =>
        (await listKeys(bucket, start)).map((key) => key.slice(prefix.length));

      expect(await listed(prefix)).toEqual(['Z', 'a/1', 'a/2', 'b', 'ü']);
      expect(await listed(`${prefix}a/`)).toEqual(['a/1', 'a/2']);
      expect(await listed(`${prefix}none`)).toEqual([]);
    });

    it('deletes an object, and ignores a missing one', async () => {
      const { bucket, key } = await setUp();
      await bucket.create(key, bytes('x'), metadata);

      await bucket.delete(key);
      await bucket.delete(key);

      expect(await bucket.head(key)).toBeUndefined();
    });

    it('throws instead of creating or deleting after the scope has closed', async () => {
      const { bucket, key, prefix } = await setUp();
      const scope = { isOpen: () => false };
      await bucket.create(key, bytes('x'), metadata);
      const refused = { code: 'invocation-over', action: 'retry-uncounted' };

      await expect(bucket.delete(key, scope)).rejects.toMatchObject(refused);
      await expect(
        bucket.create(`${prefix}small`, bytes('y'), { ...metadata, scope }),
      ).rejects.toMatchObject(refused);
      await expect(
        bucket.create(`${prefix}large`, mebibytes(18), { ...metadata, scope }),
      ).rejects.toMatchObject(refused);

      expect(await listKeys(bucket, prefix)).toEqual([key]);
    });

    it.each([1, 9, 18])('creates nothing if the scope closes after %i of 18 MiB', async (count) => {
      const { bucket, key } = await setUp();
      let isOpen = true;
      const source = (async function* () {
        yield* mebibytes(count);
        isOpen = false;
        yield* mebibytes(18 - count);
      })();

      await expect(
        bucket.create(key, source, { ...metadata, scope: { isOpen: () => isOpen } }),
      ).rejects.toMatchObject({ code: 'invocation-over' });

      expect(await bucket.head(key)).toBeUndefined();
      const again = { ...metadata, scope: { isOpen: () => true } };
      expect((await bucket.create(key, bytes('after'), again)).kind).toBe('created');
      expect(await readText(bucket, key)).toBe('after');
    });

    it.each([1, 10])('keeps the name for the download of an object of %i MiB', async (size) => {
      const { bucket, key } = await setUp();
      const contentDisposition = "inline; filename*=UTF-8''%E6%9C%88%201.txt";

      await bucket.create(key, mebibytes(size), { ...metadata, contentDisposition });

      expect(await bucket.head(key)).toMatchObject({ contentDisposition });
    });

    it('returns a URL that contains the key', async () => {
      const { bucket, key } = await setUp();
      await bucket.create(key, bytes('x'), metadata);

      const url = await bucket.url(key, seconds(60));

      expect(decodeURIComponent(url)).toContain(key);
    });

    it('signs a URL for 7 days, but not for longer, for no time or for NaN', async () => {
      const { bucket, key } = await setUp();

      expect(decodeURIComponent(await bucket.url(key, days(7)))).toContain(key);
      for (const expiresIn of [days(7) + 1, days(30), 0, -1, Number.NaN, '60'])
        await expect(bucket.url(key, expiresIn as never)).rejects.toMatchObject({
          code: 'expires-in-invalid',
        });
    });

    it.each(['', 'text/csv\r\nx: y', 'text/csv; name=日本'])(
      'refuses the content type %j',
      async (contentType) => {
        const { bucket, key } = await setUp();

        await expect(
          bucket.create(key, bytes('x'), { ...metadata, contentType }),
        ).rejects.toMatchObject({
          code: 'content-type-invalid',
        });
      },
    );
  });
}

const listKeys = (bucket: Bucket, prefix: string) => Array.fromAsync(bucket.list(prefix));
