// What debouncing stores, for how long, and what it costs.

import { describe, expect, it } from 'vitest';
import type { Row } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { days, hours, minutes, permanent, seconds } from '../../../lib/index.ts';
import {
  type DebouncedJob,
  type DebounceRow,
  readDebounceRow,
} from '../../../lib/jobs/debounce/debounce-row.ts';
import { resetVersion } from '../../../lib/jobs/debounce/reset-version.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { reindexJobs } from '../../../lib/jobs/maintenance/reindex.ts';
import { readJobRow } from '../../../lib/jobs/row/job-row.ts';
import { countTo, startIndex, update } from '../../support/debounced-job.ts';

type Test = Awaited<ReturnType<typeof startIndex>>;

const scan = ({ backend }: Test): Promise<Row[]> => Array.fromAsync(backend.store.scan('jobs'));

const listObjects = ({ backend }: Test) => Array.fromAsync(backend.bucket.list('inputs/'));

async function reset({ backend }: Test, key: string): Promise<boolean> {
  const job = (await readJobRow(backend.store, createJobId('index', key))) as DebouncedJob;
  const row = (await readDebounceRow(backend.store, job)) as DebounceRow;
  return resetVersion(createEngine(backend), job, row);
}

describe("a superseded job's data", () => {
  it('leaves the table, including the key of its limit', async () => {
    const limit = { concurrency: 1, key: ({ text }: { text?: string }) => text ?? 'none' };
    await using test = await startIndex({ settings: { limit } });

    await test.jobs.submit(test.index, {
      key: 'a',
      input: { id: 'p', version: 1, text: 'secret' },
    });
    await test.send([2]);

    expect(JSON.stringify(await scan(test))).not.toContain('secret');
  });

  it('leaves S3, even if the job has waited for days', async () => {
    const large = { key: 'large', input: { id: 'p', version: 1, text: 'x'.repeat(20_000) } };
    await using test = await startIndex({
      settings: { limit: { rate: { count: 1, per: days(5) } } },
    });
    await test.send([1], minutes(1), 'other');
    await test.jobs.submit(test.index, large);
    await test.clock.advance(days(2));
    expect(await listObjects(test)).toHaveLength(1);

    await test.send([2], days(4));

    expect(await listObjects(test)).toEqual([]);
    expect(await test.jobs.submit(test.index, large)).toMatchObject({ status: 'superseded' });
    expect(test.listRunKeys()).toEqual(['other:1', 'p:2']);
  });

  it('loses the hash of its input when it is erased', async () => {
    await using test = await startIndex();
    await test.send([1, 2]);

    await test.jobs.erase(test.index, 'p:1');

    expect((await scan(test)).filter((row) => 'inputHash' in row)).toEqual([]);
  });
});

describe("a key's version", () => {
  const retention = days(2);

  it('is remembered until the job with that version is deleted, and leaves nothing behind', async () => {
    await using test = await startIndex({ settings: { retention } });
    await test.send([1, 9], hours(30));

    // The first job is deleted by now, but not the second.
    await test.send([5], days(10));
    const rows = await scan(test);
    await test.send([4], minutes(1));

    expect(rows.filter(({ sk }) => sk !== 'counter')).toEqual([]);
    expect(test.listRunKeys()).toEqual(['p:1', 'p:9', 'p:4']);
  });

  it('is remembered while its job waits for longer than the retention', async () => {
    const limit = { rate: { count: 1, per: days(20) } };
    await using test = await startIndex({ settings: { retention, limit } });
    await test.send([1], minutes(1));

    await test.send([9], days(15));
    await test.send([5], days(30));

    expect(test.listRunKeys()).toEqual(['p:1', 'p:9']);
  });

  it('is no longer needed to refuse the retry of an older job', async () => {
    await using test = await startIndex({
      settings: { retention, retry: { maxAttempts: 1 } },
      work: async ({ key }) => JSON.parse(key === 'p:1' ? '{' : '0'),
    });
    await test.send([1, 2], days(5));
    expect(await test.get('p:2')).toBeUndefined();

    await test.jobs.retry(test.index, 'p:1');
    await test.runUntilIdle();

    expect(await test.get('p:1')).toMatchObject({ failure: { code: 'job-superseded' } });
  });

  it('can be reset, and the job with the wrong version then counts as old', async () => {
    await using test = await startIndex({
      async work({ input }) {
        if (input.version > 100) throw permanent('refused', 'the version is too high');
      },
    });
    await test.send([999, 2], minutes(1));

    expect(await reset(test, 'p:2')).toBe(true);
    await test.send([3, 1], minutes(1));
    await test.jobs.retry(test.index, 'p:999');
    await test.send([4], minutes(1));

    expect(test.listRunKeys()).toEqual(['p:999', 'p:3', 'p:4']);
  });

  it('can be reset while the job with the wrong version is still waiting', async () => {
    await using test = await startIndex();
    await test.send([999]);

    await reset(test, 'p:999');
    await test.send([3], minutes(1));

    expect(test.listRunKeys()).toEqual(['p:3']);
  });
});

describe('a corrected input', () => {
  it("must keep the job's debounce key and version", async () => {
    await using test = await startIndex({
      settings: { group: () => 'shop' },
      async work({ input }) {
        if (input.text === undefined) throw permanent('empty', 'the product has no text');
      },
    });
    await test.send([1], minutes(1));
    const correct = (change: object) =>
      test.jobs.retry(test.index, 'p:1', { input: { ...update(1).input, text: 'a', ...change } });

    for (const change of [{ id: 'q' }, { version: 2 }])
      await expect(correct(change)).rejects.toMatchObject({ code: 'job-key-conflict' });
    await correct({});
    await test.runUntilIdle();

    expect(await test.get('p:1')).toMatchObject({ status: 'succeeded' });
  });
});

describe('a long backlog', () => {
  it('keeps two jobs of a key, however often maxWait passes', async () => {
    const limit = { rate: { count: 1, per: days(1) } };
    await using test = await startIndex({ settings: { limit } });
    await test.send([1], minutes(1), 'other');

    await test.send(countTo(100), seconds(45));

    const waiting = await Array.fromAsync(test.jobs.list(test.index, { status: 'waiting' }));
    expect(waiting.map(({ key }) => key).sort()).toEqual(['p:100', 'p:7']);
  });
});

describe('a job that is restored from a backup', () => {
  /** Cancels the job `p:1`, and returns a function that copies its row back as it was before. */
  async function cancelByMistake(test: Test): Promise<() => Promise<void>> {
    const key = jobRowKey(createJobId('index', 'p:1'));
    const backup = { ...test.row('jobs', key) };
    await test.clock.advance(seconds(1));
    await test.jobs.cancel(test.index, 'p:1');
    return async () => {
      const { pk: _pk, sk: _sk, ...fields } = backup;
      const { events, lastEvent, published, version, generation } = { ...test.row('jobs', key) };
      const merged = { ...fields, events, lastEvent, published, version, generation };
      await test.backend.store.commit([
        { table: 'jobs', key, when: [], kind: 'put', fields: merged },
      ]);
      await reindexJobs(test.backend);
      await test.clock.advance(hours(1));
    };
  }

  it("doesn't continue after a newer job has run", async () => {
    await using test = await startIndex({ work: (job) => job.sleep('rest', minutes(10)) });
    await test.send([1], minutes(1));
    const restore = await cancelByMistake(test);
    await test.send([2], hours(1));

    await restore();

    expect(test.listRunKeys()).toEqual(['p:1', 'p:2', 'p:2']);
    expect(await test.get('p:1')).toMatchObject({ failure: { code: 'job-superseded' } });
  });

  it("runs if the backup is from before the job's comparison", async () => {
    await using test = await startIndex();
    await test.jobs.submit(test.index, update(1));
    const restore = await cancelByMistake(test);
    await test.clock.advance(hours(1));

    await restore();

    expect(test.listRunKeys()).toEqual(['p:1']);
  });
});

describe('lanekeeper reindex', () => {
  it('finds nothing to repair in the middle of a burst or after it', async () => {
    await using test = await startIndex({ settings: { retention: days(2) } });
    const nothing = { updatedJobs: 0, repairedGroupsAndLimits: 0, problems: [] };

    await test.send([2, 3, 1]);
    expect(await reindexJobs(test.backend)).toMatchObject(nothing);
    await test.runUntilIdle();

    expect(await reindexJobs(test.backend)).toMatchObject(nothing);
    expect(test.listRunKeys()).toEqual(['p:3']);
  });
});
