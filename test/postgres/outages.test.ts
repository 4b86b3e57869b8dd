// The real errors of each client, and what they mean for the message whose handler throws them.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { classifyError } from '../../lib/core/classify/classify-error.ts';
import { serverClients } from './support/clients.ts';
import { createDatabase } from './support/database.ts';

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

async function expectAction(action: string, work: Promise<unknown>): Promise<void> {
  const error = await work.then(
    () => expect.unreachable(),
    (error: unknown) => error,
  );
  expect
    .soft(classifyError(error), inspect(error, { depth: 5 }))
    .toMatchObject({ failure: { action } });
}

/** Forwards connections to the server until `close` drops them all and stops listening. */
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
  return { url: url.href, close };
}
