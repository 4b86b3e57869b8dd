import { describe, expect, it } from 'vitest';
import { minutes } from '../../lib/core/time.ts';
import { MemoryBucket } from '../../lib/local/memory-bucket.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime } from '../support/job-rows.ts';

const metadata = { contentType: 'text/plain', uploadId: 'A' };
const createBucket = () => new MemoryBucket('results', new VirtualClock(testTime(0)));

async function* noBytes(): AsyncGenerator<Uint8Array> {}

describe('a bucket in memory', () => {
  it('copies the bytes that it stores and returns', async () => {
    const bucket = createBucket();
    const chunk = new Uint8Array([1]);
    const source = (async function* () {
      yield chunk;
      chunk[0] = 2;
    })();
    await bucket.create('k', source, metadata);

    for await (const copy of bucket.open('k')) copy[0] = 3;

    const read: number[] = [];
    for await (const copy of bucket.open('k')) read.push(...copy);
    expect(read).toEqual([1]);
  });

  it('reports the SHA-256 checksum in base64, as S3 does', async () => {
    const bucket = createBucket();

    await bucket.create('k', noBytes(), metadata);

    expect(await bucket.head('k')).toMatchObject({
      checksum: '47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=',
    });
  });

  it('keeps the first metadata when the same upload is repeated', async () => {
    const bucket = createBucket();
    await bucket.create('k', noBytes(), metadata);

    const again = await bucket.create('k', noBytes(), { ...metadata, contentType: 'text/csv' });

    expect(again).toMatchObject({ kind: 'created', stored: { contentType: 'text/plain' } });
  });

  it('creates URLs with an encoded key and an expiry time', async () => {
    const url = new URL(await createBucket().url('a b/c?d#é', minutes(5)));

    expect(url.protocol).toBe('memory:');
    expect(url.host).toBe('results');
    expect(decodeURIComponent(url.pathname)).toBe('/a b/c?d#é');
    expect(url.searchParams.get('expires')).toBe(new Date(testTime(300_000)).toISOString());
  });
});
