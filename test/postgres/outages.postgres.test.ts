// The real errors of each client, and what they mean for the message whose handler throws them.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { inspect } from 'node:util';
import { defineJob, defineQueue, minutes } from 'lanekeeper';
import { onAws } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { createPostgres, fromPg } from 'lanekeeper/postgres';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { classifyError } from '../../lib/core/failures/classify-error.ts';
import { serverClients } from './support/clients.ts';
import { createDatabase, openPool, putBehindPgBouncer } from './support/database.ts';
import { drainTexts } from './support/relay.ts';
import { createShop, Note, shopSchema, writeEffect } from './support/shop.ts';

const raise = (code: string) => `do $$ begin raise exception using errcode = '${code}'; end $$`;

describe.each(Object.entries(serverClients))('with %s, a message', (_, open) => {
  it('waits while the server drops and refuses connections', async () => {
    const proxy = await startProxy((await createDatabase()).url);
    const { adapter, run } = await open(proxy.url);
    // The second connection is idle when it is dropped.
    await Promise.all([1, 2].map(() => adapter.transaction(async () => {})));

    await expectAction(
      'wait',
      adapter.transaction(async (tx) => {
        await run(tx, 'select 1');
        await proxy.close();
        await run(tx, 'select 1');
      }),
    );
    await expectAction(
      'wait',
      adapter.transaction(async () => {}),
    );
    await expectAction('wait', adapter.call(adapter.client, 'read', '{}'));
  });

  it('waits if the server ends its session, during a statement or before the commit', async () => {
    const { url, pool } = await createDatabase();
    const { adapter, run } = await open(url);
    const endSession = `select pg_terminate_backend(pid, 60000) from pg_stat_activity
      where datname = current_database() and state = 'idle in transaction'`;

    await expectAction(
      'wait',
      adapter.transaction(async (tx) => run(tx, 'select pg_terminate_backend(pg_backend_pid())')),
    );
    await expectAction(
      'wait',
      adapter.transaction(async (tx) => {
        await run(tx, 'select 1');
        await pool.query(endSession);
      }),
    );
  });

  it('waits while the server has no connection left', async () => {
    const { url, name, pool } = await createDatabase();
    await pool.query(`create role ${name} login connection limit 0`);

    const opening = open(url.replace('postgres@', `${name}@`), { connectionTimeoutMillis: 300 });

    await expectAction(
      'wait',
      opening.then(({ adapter }) => adapter.transaction(async () => {})),
    );
  });

  it('waits while the pool has no connection left', async () => {
    const { url } = await createDatabase();
    const opening = open(url, { max: 1, connectionTimeoutMillis: 300 });

    // The outer transaction holds the only connection.
    await expectAction(
      'wait',
      opening.then(({ adapter }) => adapter.transaction(() => adapter.transaction(async () => {}))),
    );
  });

  it('waits while its password is refused, which makes connect run again', async () => {
    const { getUrl, rotate } = await createLogin();
    const connect = vi.fn(async () => (await open(getUrl())).adapter);
    const postgres = createPostgres({ connect }, onAws());
    const begin = () => postgres.transaction(async () => 'begun');
    await begin();

    await rotate();

    await expect(begin()).rejects.toMatchObject({ code: 'postgres-unreachable', action: 'wait' });
    // The first error may be that of the lost connection.
    await expect.poll(begin, { timeout: 60_000 }).toBe('begun');
    expect(connect).toHaveBeenCalledTimes(2);
  });

  it('waits while PgBouncer refuses its password, which makes connect run again', async () => {
    const url = await putBehindPgBouncer((await createDatabase(shopSchema)).url);
    const passwords = ['old', 'old', 'right'];
    const connect = async () =>
      (await open(url.replace('postgres@', `app:${passwords.shift()}@`))).adapter;
    const postgres = createPostgres({ connect }, onAws());

    await expectAction(
      'wait',
      postgres.transaction(async () => {}),
    );
    await expect(drainTexts(postgres)).rejects.toThrow('authentication failed');

    expect(await postgres.transaction(async () => 'begun')).toBe('begun');
  });

  it('waits after a failover or a conflict, in a statement or in the commit, but fails for its own mistakes', async () => {
    const { url } = await createDatabase(`
      create table errors (code text);
      create function fail() returns trigger language plpgsql as $$ begin raise exception using errcode = new.code; end $$;
      create constraint trigger fail after insert on errors initially deferred for each row execute function fail()`);
    const { adapter, run } = await open(url);
    const actions = {
      25006: 'wait',
      40001: 'wait',
      '40P01': 'wait',
      53100: 'wait',
      23505: 'retry',
      22012: 'retry',
      '42P01': 'retry',
      57014: 'retry',
    };

    for (const [code, action] of Object.entries(actions))
      for (const text of [raise(code), `insert into errors values ('${code}')`])
        await expectAction(
          action,
          adapter.transaction(async (tx) => run(tx, text)),
        );
  });
});

it('loses no message and no job to a rotated password, and a warm relay sends again', async () => {
  const { getUrl, rotate, pool } = await createLogin();
  let secret = getUrl();
  const connect = () => fromPg(openPool(secret));
  const postgres = createPostgres({ connect, targets: { notes: Note } }, onAws());
  const settings = { uses: [postgres], retry: { maxAttempts: 1 } };
  const notes = defineQueue({
    ...settings,
    name: 'notes',
    schema: Note,
    handle: postgres.handleOnce('notes', async ({ body }, { tx }) => {
      await writeEffect(tx, body.text);
    }),
  });
  const book = defineJob({
    ...settings,
    name: 'book',
    input: Note,
    run: (job) => postgres.step(job, 'book', (tx) => writeEffect(tx, job.input.text)),
  });
  await using local = await startLocal({ postgres, queues: [notes], jobs: [book] });
  await local.runUntilIdle();
  const admin = createShop(fromPg(pool));

  await rotate();
  await local.queue(notes).send({ text: 'queued' }, { group: 'ada' });
  await local.jobs.submit(book, { key: 'a', input: { text: 'booked' } });
  await admin.send('notes', 'ada', 'relayed');
  // For about a minute, Secrets Manager may still return the old password.
  await local.clock.advance(minutes(1));
  secret = getUrl();

  expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  expect((await admin.readEffects()).toSorted()).toEqual(['booked', 'queued', 'relayed']);
});

it('keeps the former client if connect can run only once', async () => {
  const { getUrl, rotate } = await createLogin();
  const { port, username: user, pathname } = new URL(getUrl());
  let secret = new URL(getUrl()).password;
  const settings = { host: '127.0.0.1', port: Number(port), user, database: pathname.slice(1) };
  const pool = openPool('', { ...settings, password: () => secret });
  const connect = vi
    .fn()
    .mockReturnValueOnce(fromPg(pool))
    .mockRejectedValue(new Error('the client is initialized already'));
  const postgres = createPostgres({ connect }, onAws());

  await rotate();
  await expect(postgres.transaction(async () => {})).rejects.toThrow('password');
  secret = new URL(getUrl()).password;

  expect(await postgres.transaction(async () => 'begun')).toBe('begun');
});

it('takes an error of TLS for an outage, and opens no second pool for it', async () => {
  const { url } = await createDatabase(shopSchema);
  const connect = vi.fn(() => fromPg(openPool(url, { ssl: true })));
  const postgres = createPostgres({ connect }, onAws());

  for (const _ of [1, 2])
    await expect(postgres.transaction(async () => {})).rejects.toMatchObject({
      action: 'wait',
      message: expect.stringContaining('SSL'),
    });
  expect(connect).toHaveBeenCalledOnce();
});

it.each([
  ['an overload of PgBouncer', { code: '08P01', message: 'query_wait_timeout' }],
  ['a login that another system refuses', { message: 'SASL authentication failed' }],
])('opens no second pool for %s', async (_, error) => {
  const { pool } = await createDatabase(shopSchema);
  const connect = vi.fn(() => fromPg(pool));
  const postgres = createPostgres({ connect }, onAws());

  await expect(postgres.transaction(() => Promise.reject(error))).rejects.toBe(error);
  await postgres.transaction(async () => {});

  expect(connect).toHaveBeenCalledOnce();
});

it('recovers from a silent failover with a pool of 1, if that has a query_timeout', async () => {
  const proxy = await startProxy((await createDatabase(shopSchema)).url);
  const { postgres, send } = createShop(
    fromPg(openPool(proxy.url, { max: 1, query_timeout: 2_000 })),
  );
  await send('notes', 'ada', 'a');

  proxy.silence();
  await expect(send('notes', 'ada', 'lost')).rejects.toMatchObject({ action: 'wait' });
  await send('notes', 'ada', 'b');
  proxy.silence();
  await expect(drainTexts(postgres)).rejects.toThrow('timeout');

  expect(await drainTexts(postgres)).toEqual(['a', 'b']);
});

/** Creates a database, and a role that needs a password for it. `rotate` changes that, and ends the role's sessions. */
async function createLogin() {
  const { url, name, pool } = await createDatabase(shopSchema);
  let password = 'first';
  await pool.query(`do $$ begin create role with_password; exception when duplicate_object then null; end $$;
    create role ${name} login superuser password '${password}' in role with_password`);
  return {
    pool,
    getUrl: () => url.replace('postgres@', `${name}:${password}@`),
    async rotate(): Promise<void> {
      password = 'second';
      await pool.query(`alter role ${name} password '${password}'`);
      await pool.query(
        `select pg_terminate_backend(pid, 60000) from pg_stat_activity where usename = '${name}'`,
      );
    },
  };
}

async function expectAction(action: string, work: Promise<unknown>): Promise<void> {
  const error = await work.then(
    () => expect.unreachable(),
    (error: unknown) => error,
  );
  expect
    .soft(classifyError(error), inspect(error, { depth: 5 }))
    .toMatchObject({ failure: { action } });
}

/** Forwards connections to the server until `close` drops them all and stops listening. After `silence`, only new ones get answers. */
async function startProxy(serverUrl: string) {
  const url = new URL(serverUrl);
  const serverPort = Number(url.port);
  const sockets: Socket[] = [];
  const proxy = createServer((client) => {
    const server = connect(serverPort, '127.0.0.1');
    for (const socket of [client, server]) sockets.push(socket.on('error', () => {}));
    client.pipe(server).pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  url.port = String((proxy.address() as AddressInfo).port);
  const close = () =>
    new Promise<void>((resolve) => {
      proxy.close(() => resolve());
      for (const socket of sockets) socket.destroy();
    });
  onTestFinished(close);
  const silence = () => {
    for (const socket of sockets) socket.unpipe();
  };
  return { url: url.href, close, silence };
}
