import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { getShard } from '../../../lib/core/stored/index-keys.ts';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { shards as allShards } from '../../../lib/core/stored/names.ts';

describe('the id of a job', () => {
  it('is its name and 32 hex digits of a hash of name and key, and never changes', () => {
    const hash = createHash('sha256')
      .update(Buffer.from('export\nöpen "it"', 'utf8'))
      .digest('hex');

    expect(createJobId('export', 'öpen "it"')).toBe(`export-${hash.slice(0, 32)}`);
    expect(createJobId('export', 'a')).toBe('export-11d07959018d6901b98f3c0bad2c06e5');
  });

  it('differs between jobs with the same key and different names', () => {
    expect(createJobId('export', 'a')).not.toBe(createJobId('import', 'a'));
  });

  it('is safe in S3 keys and deduplication ids, whatever the job key contains', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (key) => {
        expect(createJobId('export', key)).toMatch(/^export-[0-9a-f]{32}$/);
      }),
    );
  });

  it('spreads jobs over all shards of the indexes', () => {
    const shards = Array.from({ length: 1_000 }, (_, i) => getShard(createJobId('export', `${i}`)));

    const sizes = [...new Set(shards)].map((shard) => shards.filter((it) => it === shard).length);

    expect(sizes).toHaveLength(allShards.length);
    expect(Math.max(...sizes)).toBeLessThan(1_600 / allShards.length);
  });
});
