// Follows "What erasing a job leaves behind" in the guide "Delete old jobs".

import { readFileSync } from 'node:fs';
import { days, defineJob, hours } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { createShop, usePglite } from '../../postgres/support/shop.ts';
import { applyEdit } from './examples.ts';
import { startShop } from './repairs.ts';

const kilobyte = 1024;

/** Returns a string whose JSON, with its two quotes, has this many bytes. */
const createText = (bytes: number) => 'x'.repeat(bytes - 2);

describe('"Delete files sooner"', () => {
  /** Lets a job fail after two steps, and waits until the cleanup has nothing left to do for it. */
  async function failProfile(inputBytes: number, bytesPerStep: number) {
    const profile = defineJob({
      name: 'profile',
      input: z.string(),
      retry: { maxAttempts: 1 },
      async run(job) {
        await job.step('first', () => createText(bytesPerStep));
        await job.step('second', () => createText(bytesPerStep));
        throw new TypeError('ada@example.com has no address');
      },
    });
    const shop = startShop([profile]);
    const { jobs, clock, backend } = shop.local;
    await jobs.submit(profile, { key: 'ada', input: createText(inputBytes) });
    await clock.advance(days(2));

    /** Returns "input" for an input in S3, and the name of the step for a step's value. */
    async function listObjects() {
      const names = [];
      for await (const key of backend.bucket.list(''))
        names.push(key.startsWith('inputs/') ? 'input' : key.split('/').at(-1));
      return names;
    }
    const show = () => shop.lanekeeper('jobs show profile ada --json');
    return { ...shop, clock, listObjects, show, erase: () => jobs.erase(profile, 'ada') };
  }

  const failLargeProfile = () => failProfile(16 * kilobyte + 1, 2 * kilobyte + 1);

  it('leaves nothing in S3 of an input of 16 KB and step values of 4 KB in total', async () => {
    const { erase, listObjects } = await failProfile(16 * kilobyte, 2 * kilobyte);

    await erase();

    expect(await listObjects()).toEqual([]);
  });

  it('keeps a larger input and further step values for a day after jobs.erase', async () => {
    const { erase, clock, listObjects } = await failLargeProfile();

    await erase();

    await clock.advance(hours(23));
    expect(await listObjects()).toEqual(['input', 'second']);
    await clock.advance(hours(2));
    expect(await listObjects()).toEqual([]);
  });

  it('no longer shows the error of a failed attempt after jobs.erase', async () => {
    const { erase, local, show } = await failLargeProfile();
    expect(await show()).toContain('ada@example.com');

    await erase();
    await local.runUntilIdle();

    expect(await show()).not.toContain('ada@example.com');
  });

  it('lets the command delete the objects within an hour', async () => {
    const { erase, clock, local, lanekeeper, listObjects } = await failLargeProfile();
    await erase();

    // The policy of the bucket that lanekeeper creates lets only the cleanup delete objects.
    const denial = Object.assign(new Error('denied'), { name: 'AccessDenied' });
    const policy = vi.spyOn(local.backend.bucket, 'delete').mockRejectedValue(denial);
    await lanekeeper('jobs erase profile ada --reason request');
    policy.mockRestore();

    expect(await listObjects()).toEqual(['input', 'second']);
    await clock.advance(hours(1));
    expect(await listObjects()).toEqual([]);
  });

  it("says in the command's preview that copies remain, also after jobs.erase", async () => {
    const { erase, lanekeeper } = await failLargeProfile();
    const preview = () => lanekeeper('jobs erase profile ada --reason request --dry-run');

    expect(await preview()).toContain('Copies can remain in any jobs that this job has submitted');
    await erase();
    expect(await preview()).toContain('Copies can remain');
  });
});

describe('"Remove step values from PostgreSQL"', () => {
  const { db, adapter } = usePglite();

  /** The job's one step returns an email address that is made from the job's key. */
  function defineLookUp() {
    const { postgres } = createShop(adapter);
    const lookUp = defineJob({
      name: 'look-up',
      input: z.null(),
      uses: [postgres],
      async run(job) {
        await postgres.step(job, 'read', async () => `${job.key}@example.com`);
      },
    });
    return { postgres, lookUp };
  }

  /** Runs a job in a new process, which deletes the inbox's old rows after its first transaction. */
  async function runJob(key: string, { thenErase = false } = {}) {
    const { postgres, lookUp } = defineLookUp();
    await using local = await startLocal({ postgres, jobs: [lookUp] });
    const { id } = await local.jobs.submit(lookUp, { key, input: null });
    await local.runUntilIdle();
    if (thenErase) await local.jobs.erase(lookUp, key);
    await local.clock.advance(days(2));
    expect((await local.jobs.get(lookUp, key))?.status).toBe(thenErase ? 'erased' : 'succeeded');
    return id;
  }

  async function readValues() {
    const { rows } = await db.query<{ result: string }>(
      'select result from lanekeeper.inbox where result is not null order by result',
    );
    return rows.map(({ result }) => JSON.parse(result));
  }

  it.each([
    [35, ['ada@example.com', 'bob@example.com']],
    [37, ['bob@example.com']],
  ])("keeps an erased job's value until a step runs after 36 days: day %i", async (day, values) => {
    await runJob('ada', { thenErase: true });
    expect(await readValues()).toEqual(['ada@example.com']);

    // PostgreSQL doesn't follow the test's clock.
    await db.exec(`update lanekeeper.inbox set created_at = now() - interval '${day} days'`);
    await runJob('bob');

    expect(await readValues()).toEqual(values);
  });

  it("removes only the erased job's value with the page's statement", async () => {
    const page = readFileSync('docs/guides/delete-old-jobs.md', 'utf8');
    const [, statement = ''] = /^```sql\n(.*?)^```/ms.exec(page) ?? [];
    const id = await runJob('ada', { thenErase: true });
    await runJob('bob');

    await db.exec(applyEdit(statement, ['JOB_ID', id]));

    expect(await readValues()).toEqual(['bob@example.com']);
  });
});
