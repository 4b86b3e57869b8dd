import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { Pool } from 'pg';
import * as v from 'valibot';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { onAws } from '../../lib/aws/index.ts';
import { minutes } from '../../lib/index.ts';
import { Drain } from '../../lib/postgres/drain.ts';
import { createPostgres, fromPg, postgresSchema } from '../../lib/postgres/index.ts';
import type { Shell } from '../../lib/tools/cli/command.ts';
import { createApi } from '../../lib/tools/console/routes.ts';
import { type DatabaseFacts, listDatabaseFindings } from '../../lib/tools/doctor/check-database.ts';
import { parseJsonLines, runCli, splitLines } from '../support/cli.ts';
import { startProject } from '../tools/operations/project.ts';
import { createDatabase } from './support/database.ts';
import { createShop } from './support/shop-project.ts';

/** The target of its relay refuses the body `poison`. */
function openOutbox(pool: Pool) {
  const backend = onAws({ targets: {}, observe() {} });
  const postgres = createPostgres(
    { connect: () => fromPg(pool), targets: { orders: v.string() } },
    backend,
  );
  const arrived: string[] = [];
  const drain = new Drain(postgres['~database'], backend, async ({ body }) => {
    if (body === '"poison"') return { kind: 'refused', reason: 'not wanted' };
    arrived.push(JSON.parse(body));
    return { kind: 'sent' };
  });
  return {
    arrived,
    send: (group: string, bodies: readonly string[]) =>
      postgres.transaction(async (tx) => {
        for (const body of bodies) await postgres.send(tx, 'orders', { group, body });
      }),
    async relay() {
      while ((await drain.runPass()).kind !== 'empty');
      // Otherwise a slow machine would see the first block end after a second.
      await pool.query("update lanekeeper.blocks set retry_at = now() + interval '1 hour'");
    },
    database: postgres['~database'],
    inspect: () => postgres['~database'].call<DatabaseFacts>('inspect'),
  };
}

describe('the commands for PostgreSQL', () => {
  it('sql prints a script that a database takes twice', async () => {
    const { code, stdout } = await runCli(['postgres', 'sql']);

    const { pool } = await createDatabase(stdout + stdout);

    expect([code, stdout]).toEqual([0, postgresSchema]);
    expect(listDatabaseFindings(await openOutbox(pool).inspect())).toEqual([]);
  });

  it('outbox list shows a refused row with the 600 behind it, and after drop they arrive in order', async () => {
    const shop = await createShop();
    const run = (...args: string[]) => shop.start(['outbox', ...args, '--postgres']).result;
    const outbox = openOutbox(shop.pool);
    const later = Array.from({ length: 600 }, (_, n) => `later-${n}`);
    await outbox.send('ada', ['poison', ...later]);
    await outbox.send('bob', ['other']);
    await outbox.relay();

    const backlog = await run('list');
    const [id = ''] = /\S{36}/.exec(backlog.stdout) ?? [];
    const rehearsal = await run('drop', id, '--dry-run', '--json');
    const drop = await run('drop', id, '--yes');
    await outbox.relay();

    expect(splitLines(backlog.stdout)).toEqual([
      expect.stringMatching(/^NAME +GROUP +ROWS +FIRST ROW +SINCE +NEXT TRY +ERROR$/),
      expect.stringMatching(/^orders +ada +601 .* ago +in 59 min +not wanted$/),
    ]);
    expect(backlog).toMatchObject({ code: 0, stderr: `read the database "${shop.name}"\n` });
    expect(parseJsonLines(rehearsal.stdout)).toEqual([
      { id, name: 'orders', group: 'ada', body: '"poison"', dryRun: true },
    ]);
    expect(drop.stdout).toMatch(/^dropped .* the group ada from .*:\n"poison"\n$/);
    expect(outbox.arrived).toEqual(['other', ...later]);
    expect(await run('drop', id, '--yes')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('row-unknown'),
    });
  });

  it('reach the last of 60 waiting groups by a filter, as the console does by paging', async () => {
    const shop = await createShop();
    const { send, database } = openOutbox(shop.pool);
    const groups = Array.from({ length: 60 }, (_, n) => `group-${100 + n}`);
    for (const group of groups) await send(group, ['waits']);
    const source = { ...startProject().source, database };
    const api = createApi({ getSource: () => source, canWrite: false });
    const read = async (query: Record<string, string>) =>
      JSON.parse(await (await api.request(`/postgres?${new URLSearchParams(query)}`)).text()).data;

    const first = await read({});
    const second = await read({ after: first.next });
    const line = 'outbox list --postgres --target orders --group group-159 --json';
    const { stdout } = await shop.start(line.split(' ')).result;

    expect([...first.items, ...second.items].map(({ group }) => group)).toEqual(groups);
    expect(second.next).toBeUndefined();
    expect(parseJsonLines(stdout)).toMatchObject([{ name: 'orders', group: 'group-159', rows: 1 }]);
  });

  it('says that the database was not read if it lacks the schema, refuses the connection, or never answers', async () => {
    const shop = await createShop('');
    const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(
      0,
      '127.0.0.1',
    );
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const toUrl = (port: number) => `postgres://shop:secret@127.0.0.1:${port}/shop`;
    const urls = [shop.url, toUrl(1), toUrl((silent.address() as AddressInfo).port)];

    const results = await Promise.all(
      urls.map(
        (DATABASE_URL) => shop.start(['outbox', 'list', '--postgres'], { DATABASE_URL }).result,
      ),
    );

    expect(results).toEqual(
      [/lanekeeper postgres sql/, /reach database/, /did not answer within 10 s/].map((reason) => ({
        code: 1,
        stdout: '',
        stderr: expect.stringMatching(
          new RegExp(`the database was not read: .*${reason.source}`, 's'),
        ),
      })),
    );
    expect(JSON.stringify(results)).not.toContain('secret');
  });
});

describe('outbox drop --postgres', () => {
  const body = '"iban-FR1"';

  /** The outbox has two rows in one group, and `drop` names the first. */
  async function start() {
    const shop = await createShop();
    await openOutbox(shop.pool).send('ada', ['iban-FR1', 'iban-DE2']);
    const readRows = async () =>
      (await shop.pool.query('select id, body from lanekeeper.outbox order by position')).rows;
    const rows = await readRows();
    const id: string = rows[0].id;
    return {
      id,
      rows,
      readRows,
      preview: [
        `row ${id}:`,
        `- This permanently deletes a message from the outbox table in the database "${shop.name}", so orders doesn't receive it.`,
        '- The later messages of the group ada are then sent without it.',
        '- The command prints the body of the deleted message, because no other copy remains.',
      ],
      /** Runs as in a script, unless you pass `ask`. */
      drop: (flags: readonly string[], ask?: Shell['ask']) =>
        runCli(['outbox', 'drop', id, '--postgres', ...flags], {
          cwd: shop.cwd,
          env: { DATABASE_URL: shop.url },
          ask,
        }),
    };
  }

  const answer = (text: string) => vi.fn(async (_question: string) => text);

  it.each([[[]], [['--json']]])(
    'shows a preview without the body in a script, and deletes nothing: %j',
    async (flags) => {
      const { drop, preview, rows, readRows } = await start();

      const { code, stdout, stderr } = await drop(flags);

      expect([code, stdout]).toEqual([1, '']);
      expect(splitLines(stderr)).toEqual([
        ...preview,
        'Nothing has changed yet. To confirm, add --yes',
      ]);
      expect(stderr).not.toContain('FR1');
      expect(await readRows()).toEqual(rows);
    },
  );

  it.each(['n', ''])('deletes nothing after the answer "%s"', async (text) => {
    const { drop, preview, rows, readRows } = await start();
    const ask = answer(text);

    const { code, stdout, stderr } = await drop([], ask);

    expect(ask.mock.calls).toEqual([['Drop the message? [y/N] ']]);
    expect([code, stdout]).toEqual([1, '']);
    expect(splitLines(stderr)).toEqual([...preview, 'Nothing has changed.']);
    expect(await readRows()).toEqual(rows);
  });

  it.each([
    { way: 'after a yes', flags: [], reply: 'y', questions: 1 },
    { way: 'with --yes', flags: ['--yes'], reply: 'n', questions: 0 },
  ])(
    'deletes the row $way, and prints only its result with --json',
    async ({ flags, reply, questions }) => {
      const { id, drop, preview, rows, readRows } = await start();
      const ask = answer(reply);

      const { code, stdout, stderr } = await drop([...flags, '--json'], ask);

      expect(ask).toHaveBeenCalledTimes(questions);
      expect([code, parseJsonLines(stdout)]).toEqual([
        0,
        [{ id, name: 'orders', group: 'ada', body, dryRun: false }],
      ]);
      expect(splitLines(stderr)).toEqual(preview);
      expect(await readRows()).toEqual([rows[1]]);
    },
  );

  it('neither asks nor deletes in a dry run', async () => {
    const { id, drop, rows, readRows } = await start();
    const ask = answer('y');

    const { code, stdout, stderr } = await drop(['--dry-run'], ask);

    expect(ask).not.toHaveBeenCalled();
    expect([code, stderr]).toEqual([0, '']);
    expect(splitLines(stdout)).toEqual([expect.stringMatching(`^would drop ${id} `), body]);
    expect(await readRows()).toEqual(rows);
  });
});

describe('the doctor', () => {
  const listCodes = (facts: DatabaseFacts) => listDatabaseFindings(facts).map(({ code }) => code);

  it('checks a database before there is a deployment, and fails if it could not', async () => {
    const shop = await createShop();
    const args = ['doctor', '--config', 'lanekeeper.config.ts'];

    const [reached, unreached] = await Promise.all([
      shop.start(args).result,
      shop.start(args, { DATABASE_URL: 'postgres://127.0.0.1:1/shop' }).result,
    ]);

    expect(reached).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`of the database "${shop.name}"`),
    });
    expect(unreached).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^error +postgres-unread/),
    });
  });

  it('finds rows that a disabled trigger or a reset sequence has damaged, and its advice repairs them', async () => {
    const { pool } = await createDatabase(postgresSchema);
    const outbox = openOutbox(pool);
    await outbox.send('ada', ['first', 'second']);
    await pool.query('alter table lanekeeper.outbox disable trigger assign_position');
    await outbox.send('ada', ['third']);
    await pool.query('alter sequence lanekeeper.positions restart');

    const findings = listDatabaseFindings(await outbox.inspect());
    for (const { message } of findings)
      await pool.query(/un: (.*)/.exec(message)?.[1] ?? postgresSchema);

    expect(findings.map(({ level, code }) => `${level} ${code}`)).toEqual([
      'error postgres-trigger-off',
      'error postgres-sequence-behind',
      'error postgres-rows-unnumbered',
    ]);
    expect(listCodes(await outbox.inspect())).toEqual([]);
    await outbox.relay();
    expect(outbox.arrived).toEqual(['first', 'second', 'third']);
  });

  it('warns of late rows, of blocked groups, and of commits that a crash can undo', async () => {
    const { pool } = await createDatabase(postgresSchema);
    const outbox = openOutbox(pool);
    await outbox.send('ada', ['poison']);
    await outbox.relay();
    await pool.query("update lanekeeper.outbox set committed_at = now() - interval '6 minutes'");

    // So far the pool has needed one connection, which therefore gets this setting.
    await pool.query('set synchronous_commit = off');

    expect(listCodes(await outbox.inspect())).toEqual([
      'postgres-outbox-late',
      'postgres-outbox-blocked',
      'postgres-commit-asynchronous',
    ]);
  });

  it('names the transaction whose old snapshot keeps dead rows from vacuum', async () => {
    const { pool } = await createDatabase(postgresSchema);
    const client = await pool.connect();
    onTestFinished(() => client.release(true));
    await client.query('begin isolation level repeatable read');
    const [{ pid }] = (await client.query('select pg_backend_pid() as pid')).rows;
    await pool.query(`
      insert into lanekeeper.outbox select gen_random_uuid(), n, 'orders', 'ada', '' from generate_series(1, 100000) as n;
      delete from lanekeeper.outbox`);
    await pool.query('vacuum lanekeeper.outbox');

    const facts = await openOutbox(pool).inspect();
    const transaction = facts.transaction && { ...facts.transaction, age: minutes(11) };

    expect(facts.transaction).toMatchObject({ pid, age: expect.any(Number) });
    expect(listDatabaseFindings({ ...facts, transaction })).toMatchObject([
      { code: 'postgres-dead-rows' },
      { message: expect.stringContaining(`pg_terminate_backend(${pid})`) },
    ]);
  });

  it('finds no slot of ours, and reports an idle one with its size', async () => {
    const { pool, name } = await createDatabase(postgresSchema);
    const outbox = openOutbox(pool);
    await outbox.send('ada', ['first']);
    await outbox.relay();
    const before = await outbox.inspect();
    await pool.query('select pg_create_physical_replication_slot($1, true, true)', [name]);

    const facts = await outbox.inspect();
    const slots = facts.slots.map((slot) => ({ ...slot, bytes: 19 * 1024 ** 3 }));

    expect(before.slots).toEqual([]);
    expect(facts.slots).toEqual([{ name, bytes: expect.any(Number) }]);
    expect(listDatabaseFindings({ ...facts, slots })).toMatchObject([
      { message: expect.stringContaining(`slot "${name}", which retains 19.0 GB`) },
    ]);
    await pool.query('select pg_drop_replication_slot($1)', [name]);
  });
});
