// Each test forces one race, with several connections to a real server.
import { defineJob, defineQueue, minutes, seconds } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { fromPg, postgresSchema } from 'lanekeeper/postgres';
import type { Pool, PoolClient } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import {
  createDatabase,
  openPool,
  putBehindPgBouncer,
  waitForBlockedSessions,
} from './support/database.ts';
import { drainOutbox, drainTexts, readTexts } from './support/relay.ts';
import { createShop, Note, shopSchema, textsOf, writeEffect } from './support/shop.ts';

async function openShop() {
  const database = await createDatabase(shopSchema);
  return { ...database, ...connectShop(database.pool) };
}

function connectShop(pool: Pool) {
  const shop = createShop(fromPg(pool));
  return {
    ...shop,
    sendIn: (tx: PoolClient, text: string, group = 'ada') =>
      shop.postgres.send(tx, 'notes', { group, body: { text } }),
    async begin(mode = ''): Promise<PoolClient> {
      const tx = await pool.connect();
      await tx.query(`begin ${mode}`);
      return tx;
    },
  };
}

/** Calls a `handleOnce` handler directly, because a FIFO queue would not deliver a message twice at the same time. */
function createConsumer(
  { postgres }: ReturnType<typeof connectShop>,
  work: (tx: PoolClient, text: string) => Promise<unknown>,
) {
  const handle = postgres.handleOnce(
    'notes',
    async (text: { id: string }, { tx }) => void (await work(tx, text.id)),
    { id: ({ id }) => id },
  );
  return (id: string, remaining = minutes(1)) =>
    handle({ id }, { signal: new AbortController().signal, remaining: () => remaining } as never);
}

/** Returns how many blocks of 8 KB a read of the outbox touches. Unlike a time, that doesn't depend on the machine. */
async function countBlocksOfRead(pool: Pool): Promise<number> {
  const read = `select lanekeeper.read('{"now":"2026-01-01","skip":[],"limits":{"rows":500,"rowsPerGroup":10,"bytes":1000}}')`;
  const { rows } = await pool.query(`explain (analyze, buffers, format json) ${read}`);
  const { Plan } = rows[0]['QUERY PLAN'][0];
  return Plan['Shared Hit Blocks'] + Plan['Shared Read Blocks'];
}

const range = (length: number) => Array.from({ length }, (_, index) => String(index));

describe('messages', () => {
  it('are not lost if their transaction commits after a later one was relayed', async () => {
    const { postgres, begin, send, sendIn } = await openShop();
    const slow = await begin();
    await sendIn(slow, 'a');
    await send('notes', 'ada', 'b');

    expect(await drainTexts(postgres)).toEqual(['b']);
    await slow.query('commit');
    expect(await drainTexts(postgres)).toEqual(['a']);
  });

  it('arrive in the order of their commits, not in that of their sends', async () => {
    const { postgres, pool, begin, sendIn } = await openShop();
    await pool.query("insert into effects (text) values ('')");
    const [a, b] = [await begin(), await begin()];

    await sendIn(a, 'a');
    await b.query("update effects set text = 'b'");
    await sendIn(b, 'b');
    await b.query('commit');
    await a.query("update effects set text = 'a'; commit");

    expect(await drainTexts(postgres)).toEqual(['b', 'a']);
  });

  it('wait for a commit of their group that has taken its position, but not for one of another group', async () => {
    const { postgres, pool, begin, send, sendIn } = await openShop();
    const first = await begin();
    await sendIn(first, 'first');
    // This runs the trigger now, and so stops the commit halfway.
    await first.query('set constraints all immediate');

    await send('notes', 'bob', 'other group');
    const second = send('notes', 'ada', 'second');
    await waitForBlockedSessions(pool, 1);
    expect(await drainTexts(postgres)).toEqual(['other group']);
    await Promise.all([first.query('commit'), second]);

    expect(await drainTexts(postgres)).toEqual(['first', 'second']);
  });

  it('are relayed while an older transaction that has written is still open', async () => {
    const { postgres, begin, send } = await openShop();
    await writeEffect(await begin(), 'open');

    await send('notes', 'ada', 'a');

    expect(await drainTexts(postgres)).toEqual(['a']);
  });

  it('cause no deadlock if two transactions send to two groups in opposite order', async () => {
    const { postgres, pool, begin, sendIn } = await openShop();
    const [blocker, a, b] = [await begin(), await begin(), await begin()];
    for (const group of ['x', 'y']) await sendIn(a, 'a', group);
    for (const group of ['y', 'x']) await sendIn(b, 'b', group);
    // Both commits wait for the blocker, so that they take their locks at the same moment.
    for (const group of ['x', 'y']) await sendIn(blocker, 'blocker', group);
    await blocker.query('set constraints all immediate');

    const commits = Promise.all([a.query('commit'), b.query('commit')]);
    await waitForBlockedSessions(pool, 2);
    await Promise.all([blocker.query('rollback'), commits]);

    expect(['aabb', 'bbaa']).toContain((await drainTexts(postgres)).join(''));
  });

  it("don't make SERIALIZABLE transactions fail each other", async () => {
    const { postgres, begin, sendIn } = await openShop();
    const [a, b] = [
      await begin('isolation level serializable'),
      await begin('isolation level serializable'),
    ];

    for (const tx of [a, b, a, b]) await sendIn(tx, tx === a ? 'a' : 'b');
    for (const tx of [b, a]) await tx.query('commit');

    expect(await drainTexts(postgres)).toEqual(['b', 'b', 'a', 'a']);
  });

  it('follow a rollback to a savepoint, and keep their order once constraints are immediate', async () => {
    const { postgres, begin, sendIn } = await openShop();
    const tx = await begin();

    await sendIn(tx, 'a');
    await tx.query('savepoint before');
    await sendIn(tx, 'rolled back');
    await tx.query('rollback to before; set constraints all immediate');
    await sendIn(tx, 'b');
    await tx.query('commit');

    expect(await drainTexts(postgres)).toEqual(['a', 'b']);
  });
});

it('delivers a notification that is written before its submission, under REPEATABLE READ, and committed after it', async () => {
  const { postgres, begin } = await openShop();
  const checkout = defineJob({
    name: 'checkout',
    input: z.null(),
    group: () => 'ada',
    notifications: { paid: z.null() },
    run: async (job) => (await job.waitFor('paid', { timeout: minutes(1) }))?.id,
  });
  const webhook = await begin('isolation level repeatable read');
  await postgres.notify(webhook, checkout, 'a', { name: 'paid', id: 'p', data: null });
  await postgres.transaction((tx) => postgres.submit(tx, checkout, { key: 'a', input: null }));
  await webhook.query('commit');

  await using local = await startLocal({ postgres, jobs: [checkout] });
  await local.runUntilIdle();

  expect(await local.jobs.get(checkout, 'a')).toMatchObject({ output: 'p' });
});

it('applies the schema again without waiting for a handler that sends', async () => {
  const shop = await openShop();

  await createConsumer(shop, async (tx) => {
    await shop.sendIn(tx, 'a');
    await shop.postgres.advanceVersion(tx, 'order', 1);
    await shop.pool.query(`set local lock_timeout = 1; ${postgresSchema}`);
  })('a');

  expect(await drainTexts(shop.postgres)).toEqual(['a']);
});

describe('a relay', () => {
  it("finds a row within its interval if the user's own transaction has outlasted its wake-up", async () => {
    const { postgres, begin, sendIn } = await openShop();
    const slow = defineJob({
      name: 'slow',
      input: z.null(),
      async run(): Promise<number> {
        const tx = await begin();
        await sendIn(tx, 'a');
        await local.clock.sleep(seconds(10));
        await tx.query('commit').finally(() => tx.release());
        await local.clock.sleep(seconds(30));
        return local.sentTo('notes').length;
      },
    });
    await using local = await startLocal({ postgres, jobs: [slow] });

    await local.jobs.submit(slow, { key: 'a', input: null });
    await local.clock.advance(seconds(61));

    expect(await local.jobs.get(slow, 'a')).toMatchObject({ output: 0 });
    expect(textsOf(local.sentTo('notes'))).toEqual(['a']);
  });

  it('reads a few pages for each row that it steps over, whatever the statistics say', async () => {
    const { pool } = await openShop();
    await pool.query(`analyze lanekeeper.outbox, lanekeeper.blocks;
      insert into lanekeeper.outbox (id, position, target, group_id, body, job)
        select gen_random_uuid(), n, 'jobs', 'group-' || n, '', 'job-' || n from generate_series(1, 10000) as n union all
        select gen_random_uuid(), 10000 + n, 'jobs', 'job-' || n, '', null from generate_series(1, 10000) as n;
      insert into lanekeeper.blocks select target, group_id, '2026-01-02', 1, '' from lanekeeper.outbox where job is not null`);

    const unanalyzed = await countBlocksOfRead(pool);
    await pool.query('analyze lanekeeper.outbox, lanekeeper.blocks');

    expect(Math.max(unanalyzed, await countBlocksOfRead(pool))).toBeLessThan(20_000 * 8);
  });

  it('does not step over the backlog of a target that is down', async () => {
    const { pool, send } = await openShop();
    await pool.query(`insert into lanekeeper.outbox (id, position, target, group_id, body)
        select gen_random_uuid(), nextval('lanekeeper.positions'), 'mail', n % 100, repeat('x', 1000) from generate_series(1, 20000) as n;
      insert into lanekeeper.blocks values ('mail', '', '2026-01-02', 1, '')`);
    await send('notes', 'ada', 'a');

    const unanalyzed = await countBlocksOfRead(pool);
    await pool.query('analyze lanekeeper.outbox, lanekeeper.blocks');

    // The backlog fills about 2,900 blocks.
    expect(Math.max(unanalyzed, await countBlocksOfRead(pool))).toBeLessThan(1_000);
  });

  it('neither waits for another that hangs, nor overtakes it', async () => {
    const { postgres, send } = await openShop();
    await send('notes', 'ada', ...range(10));
    const arrivals: string[] = [];
    const [hangs, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const hanging = drainOutbox(postgres, async (messages) => {
      hangs.resolve();
      await resumed.promise;
      arrivals.push(...readTexts(messages));
    });
    await hangs.promise;

    arrivals.push(...(await drainTexts(postgres)));
    resumed.resolve();
    await hanging;

    expect(arrivals).toEqual([...range(10), ...range(10)]);
  });

  it('keeps up while an old snapshot keeps 100,000 dead rows, and reads little again after a vacuum', async () => {
    const { postgres, pool, begin } = await openShop();
    const snapshot = await begin('isolation level repeatable read');
    await snapshot.query('select 1');
    let relayed = 0;

    for (const _ of range(10)) {
      await pool.query(`insert into lanekeeper.outbox (id, position, target, group_id, body)
        select gen_random_uuid(), nextval('lanekeeper.positions'), 'notes', n % 100, '{}' from generate_series(1, 10000) as n`);
      relayed += (await drainTexts(postgres)).length;
    }
    expect(relayed).toBe(100_000);
    const bloated = await countBlocksOfRead(pool);
    await snapshot.query('commit');

    // The server's own ANALYZE may hold a snapshot for a moment.
    const vacuum = () => pool.query('vacuum lanekeeper.outbox').then(() => countBlocksOfRead(pool));
    await expect.poll(vacuum, { timeout: 60_000 }).toBeLessThan(bloated / 10);
  });
});

describe('a consumer', () => {
  it('has one effect for ten deliveries of a message at the same time', async () => {
    const shop = await openShop();
    const deliver = createConsumer(shop, async (tx, text) => {
      await writeEffect(tx, text);
      await waitForBlockedSessions(shop.pool, 9);
    });

    await Promise.all(range(10).map(() => deliver('a')));

    expect(await shop.readEffects()).toEqual(['a']);
  });

  it('that is frozen loses its transaction, so that the next delivery can go on', async () => {
    const shop = await openShop();
    const [isFrozen, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const frozen = createConsumer(shop, async (tx) => {
      await writeEffect(tx, 'frozen').finally(isFrozen.resolve);
      await thawed.promise;
    })('a', minutes(0));
    const failure = expect(frozen).rejects.toThrow();
    await isFrozen.promise;

    await createConsumer(shop, (tx) => writeEffect(tx, 'next'))('a');
    thawed.resolve();

    await failure;
    expect(await shop.readEffects()).toEqual(['next']);
  });

  it('ends with the newest of several snapshots that it applies at the same time', async () => {
    const { postgres, readEffects } = await openShop();

    await Promise.all(
      [3, 9, 1, 7, 9, 2, 8].map((version) =>
        postgres.transaction(async (tx) => {
          if (await postgres.advanceVersion(tx, 'order', version))
            await writeEffect(tx, String(version));
        }),
      ),
    );

    const applied = await readEffects();
    expect(applied).toEqual([...new Set(applied)].sort());
    expect(applied.at(-1)).toBe('9');
  });
});

describe('behind PgBouncer in transaction mode', () => {
  it('producers, three relays and a consumer keep the order, lose nothing and leave no lock', async () => {
    const { url, pool, readEffects } = await openShop();
    const shop = connectShop(openPool(await putBehindPgBouncer(url)));
    const deliver = createConsumer(shop, writeEffect);
    const groups = range(8);
    const listTexts = (group: string) => range(25).map((number) => `${group}/${number}`);
    const drain = () =>
      drainOutbox(shop.postgres, (messages) =>
        Promise.all(readTexts(messages).map((text) => deliver(text))),
      );
    let isProducing = true;

    const relays = range(3).map(async () => {
      while (isProducing) await drain();
      await drain();
    });
    await Promise.all(
      groups.map(async (group) => {
        for (const text of listTexts(group)) await shop.send('notes', group, text);
      }),
    );
    isProducing = false;
    await Promise.all(relays);

    const effects = await readEffects();
    for (const group of groups)
      expect(effects.filter((text) => text.startsWith(group))).toEqual(listTexts(group));
    const locks = await pool.query(`select from pg_locks join pg_database on oid = database
      where datname = current_database() and locktype = 'advisory'`);
    expect(locks.rowCount).toBe(0);
  });
});

describe('the relay and a consumer recover, and count no failure,', () => {
  /** The app has a role of its own, with only the rights that the schema's first lines ask for. */
  async function startApp() {
    const admin = await openShop();
    const role = admin.name;
    await admin.pool.query(`create role ${role} login; grant all on effects, effects_number_seq to ${role};
      grant usage on schema lanekeeper to ${role}; grant execute on all functions in schema lanekeeper to ${role}`);
    const pool = openPool(admin.url.replace('postgres@', `${role}@`));
    const { postgres } = connectShop(pool);
    const notes = defineQueue({
      name: 'notes',
      schema: Note,
      uses: [postgres],
      retry: { maxAttempts: 1 },
      handle: postgres.handleOnce(
        'notes',
        async ({ body }, { tx }) => void (await writeEffect(tx, body.text)),
      ),
    });
    const local = await startLocal({ postgres, queues: [notes] });
    onTestFinished(async () => await local[Symbol.asyncDispose]());
    await local.queue(notes).send({ text: 'queued' }, { group: 'ada' });
    await admin.send('notes', 'ada', 'relayed');

    async function expectRecovery(): Promise<void> {
      expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
      expect(await admin.readEffects()).toEqual(['queued', 'relayed']);
      expect(local.telemetry('outbox-relay-failed')).not.toEqual([]);
    }
    return { admin, role, pool, local, expectRecovery };
  }

  it('after 5 minutes without a free connection', async () => {
    const { admin, role, local, expectRecovery } = await startApp();
    await admin.pool.query(`alter role ${role} connection limit 0`);
    await admin.pool.query(
      `select pg_terminate_backend(pid, 60000) from pg_stat_activity where usename = '${role}'`,
    );

    await local.clock.advance(minutes(5));
    expect(await admin.readEffects()).toEqual([]);
    await admin.pool.query(`alter role ${role} connection limit -1`);

    await expectRecovery();
  });

  it('after a failover that has left the open connections read-only', async () => {
    const { pool, expectRecovery } = await startApp();

    for (const client of await Promise.all(range(10).map(() => pool.connect()))) {
      await client.query('set default_transaction_read_only = on');
      client.release();
    }

    await expectRecovery();
  });
});

it('wakes the relay once for 1,000 commits in one second', async () => {
  const { postgres, send } = await openShop();
  await using local = await startLocal({ postgres });

  await Promise.all(range(1_000).map((text) => send('audit', text, text)));
  await local.runUntilIdle();

  expect(local.sentTo('audit')).toHaveLength(1_000);
  expect(local.telemetry('outbox-measured')).toHaveLength(1);
});
