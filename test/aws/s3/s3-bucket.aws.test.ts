import { ListMultipartUploadsCommand, S3Client } from '@aws-sdk/client-s3';
import { beforeAll, describe, expect, it } from 'vitest';
import { onAws } from '../../../lib/aws/index.ts';
import type { Backend } from '../../../lib/index.ts';
import { mebibyte, mebibytes, multipartSize } from '../support/fixtures.ts';
import { type FaultProxy, startProxy } from '../support/proxy.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';

const metadata = { contentType: 'application/octet-stream', uploadId: 'A' };

describe('a bucket on S3', () => {
  let resources: TestResources;
  let proxy: FaultProxy;
  let backend: Backend;
  beforeAll(async () => {
    resources = await createTestResources();
    proxy = await startProxy();
    backend = resources.connectVia(proxy.url);
    return async () => proxy[Symbol.asyncDispose]();
  });
  const operations = () => proxy.requests.map(({ operation }) => operation);

  it('uploads up to 8 MiB in one request', async () => {
    proxy.clear();

    await backend.bucket.create('small', mebibytes(8), metadata);

    expect(operations()).toEqual(['PutObject']);
  });

  it('streams 64 MiB with at most three parts in memory', async () => {
    proxy.clear();
    let mebibytesRead = 0;
    let maxBuffered = 0;
    const countParts = () => operations().filter((name) => name === 'UploadPart').length;
    async function* measureBuffering() {
      for await (const chunk of mebibytes(64)) {
        mebibytesRead += 1;
        maxBuffered = Math.max(maxBuffered, mebibytesRead - countParts() * 8);
        yield chunk;
      }
    }

    const created = await backend.bucket.create('large', measureBuffering(), metadata);

    expect(created).toMatchObject({ kind: 'created', stored: { size: 64 * mebibyte } });
    expect(countParts()).toBe(8);
    expect(maxBuffered).toBeLessThanOrEqual(24);
    expect(await backend.bucket.head('large')).toEqual(
      created.kind === 'created' && created.stored,
    );
  });

  it.each([
    ['single request', 'PutObject', 1],
    ['multipart', 'CompleteMultipartUpload', multipartSize],
  ])('recognizes its own object after a lost response: %s', async (name, operation, size) => {
    proxy.loseResponse(operation);

    const created = await backend.bucket.create(`lost ${name}`, mebibytes(size), metadata);

    expect(created).toMatchObject({
      kind: 'created',
      stored: { uploadId: 'A', size: size * mebibyte },
    });
  });

  it.each([
    ['single request', 1],
    ['multipart', multipartSize],
  ])('does not overwrite an object: %s', async (name, size) => {
    const key = `taken ${name}`;
    const first = await backend.bucket.create(key, mebibytes(size), metadata);

    const second = await backend.bucket.create(key, mebibytes(size), {
      ...metadata,
      uploadId: 'B',
    });

    expect(second).toMatchObject({ kind: 'taken', stored: { uploadId: 'A' } });
    expect(await backend.bucket.head(key)).toEqual(first.kind === 'created' && first.stored);
  });

  it('leaves no parts behind when its source fails', async () => {
    const source = (async function* () {
      yield* mebibytes(multipartSize);
      throw new TypeError('the disk went away');
    })();

    const creating = backend.bucket.create('failing', source, metadata);

    await expect(creating).rejects.toThrow('the disk went away');
    const s3 = new S3Client({ forcePathStyle: true });
    const { Uploads = [] } = await s3.send(
      new ListMultipartUploadsCommand({ Bucket: resources.settings.bucket }),
    );
    expect(Uploads).toEqual([]);
    expect(await backend.bucket.head('failing')).toBeUndefined();
  });

  it('leaves its source open when an upload can’t begin, so that the caller can close it with the error', async () => {
    let isClosed = false;
    const source = (async function* () {
      try {
        yield* mebibytes(multipartSize);
      } finally {
        isClosed = true;
      }
    })();
    const { bucket } = onAws({
      ...resources.settings,
      bucket: `${resources.settings.bucket}-missing`,
    });

    await expect(bucket.create('key', source, metadata)).rejects.toMatchObject({
      name: 'NoSuchBucket',
    });

    expect(isClosed).toBe(false);
  });
});
