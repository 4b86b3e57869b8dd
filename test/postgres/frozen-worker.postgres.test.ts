/// <reference lib="es2024.promise" />
import { type Attempt, defineJob, minutes, seconds } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { fromPg } from 'lanekeeper/postgres';
import type { Pool, PoolClient } from 'pg';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { createDatabase } from './support/database.ts';
import { createShop, shopSchema, writeEffect } from './support/shop.ts';

async function openShop() {
  const { pool } = await createDatabase(shopSchema);
  return { pool, ...createShop(fromPg(pool)) };
}

async function countSessions(pool: Pool, condition: string): Promise<number> {
  const text = `select from pg_stat_activity where datname = current_database() and ${condition}`;
  return (await pool.query(text)).rows.length;
}

const waitUntil = (check: () => Promise<boolean>) => vi.waitUntil(check, { timeout: 60_000 });

describe('a worker that is frozen inside postgres.step while its job is retried', () => {
  it('changes nothing once it thaws', async () => {
    const { pool, postgres, readEffects } = await openShop();
    const ends: string[] = [];
    const book = defineJob({
      name: 'book',
      input: z.null(),
      timeout: seconds(5),
      uses: [postgres],
      run: (job) =>
        postgres.step(job, 'book', async (tx) => {
          await writeEffect(tx, `${job.generation} before`);
          // The first worker freezes in this upload.
          if (job.generation === 1)
            await job.writeFile('a.txt', 'a', { contentType: 'text/plain' }).catch(() => {});
          await writeEffect(tx, `${job.generation} after`).finally(() => {
            ends.push(`generation ${job.generation}`);
          });
        }),
    });
    await using local = await startLocal({ postgres, jobs: [book] });
    const frozen = local.faults.freeze({ at: 'write', when: 'after' });
    await local.jobs.submit(book, { key: 'a', input: null });
    await local.clock.advance(seconds(1));
    expect(local.triggeredFaults()).toHaveLength(1);

    // The server's timeout runs on the real clock.
    await waitUntil(async () => (await countSessions(pool, "state = 'idle in transaction'")) === 0);
    await local.clock.advance(minutes(5));
    expect(await local.jobs.get(book, 'a')).toMatchObject({ status: 'succeeded', generation: 2 });
    frozen.thaw();
    await local.runUntilIdle();

    expect(ends).toEqual(['generation 2', 'generation 1']);
    expect(await readEffects()).toEqual(['2 before', '2 after']);
  });
});

// A real worker usually hears that it has lost its job from its abort signal. These never do, so only PostgreSQL stops them.
describe('a stale worker that has not noticed that it has lost its job', () => {
  const createAttempt = (generation: number, remaining = minutes(1)) =>
    ({
      idempotencyKey: 'book-1',
      signal: new AbortController().signal,
      remaining: () => remaining,
      step: async (_: string, run: (step: object) => unknown) => run({ generation }),
    }) as unknown as Attempt<unknown, unknown>;

  /** Returns a step's function that writes, and then waits until `thaw`. */
  function createFreezingWork(text: string) {
    const [isFrozen, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    async function work(tx: PoolClient): Promise<string> {
      await writeEffect(tx, text);
      isFrozen.resolve();
      await thawed.promise;
      return text;
    }
    return { work, isFrozen: isFrozen.promise, thaw: thawed.resolve };
  }

  it('is refused any step after a step of the new owner', async () => {
    const { postgres, readEffects } = await openShop();
    await postgres.step(createAttempt(2), 'first', (tx) => writeEffect(tx, 'new'));

    const stale = postgres.step(createAttempt(1), 'second', (tx) => writeEffect(tx, 'stale'));

    await expect(stale).rejects.toMatchObject({ code: 'superseded', action: 'retry-uncounted' });
    expect(await readEffects()).toEqual(['new']);
  });

  it('loses its open transaction when its time is up, so that the new owner can go on', async () => {
    const { postgres, readEffects } = await openShop();
    const { work, isFrozen, thaw } = createFreezingWork('stale');
    const stale = postgres.step(createAttempt(1, seconds(1)), 'book', work);
    await isFrozen;

    await postgres.step(createAttempt(2), 'book', (tx) => writeEffect(tx, 'new'));
    thaw();

    await expect(stale).rejects.toThrow();
    expect(await readEffects()).toEqual(['new']);
  });

  it("can commit before the new owner's first step, which then adopts its value", async () => {
    const { pool, postgres, readEffects } = await openShop();
    const { work, isFrozen, thaw } = createFreezingWork('stale');
    const stale = postgres.step(createAttempt(1), 'book', work);
    await isFrozen;

    const owner = postgres.step(createAttempt(2), 'book', (tx) => writeEffect(tx, 'new'));
    await waitUntil(async () => (await countSessions(pool, "wait_event_type = 'Lock'")) === 1);
    thaw();

    expect(await Promise.all([stale, owner])).toEqual(['stale', 'stale']);
    expect(await readEffects()).toEqual(['stale']);
  });
});
