// Our SQL functions run with the role of the migrations, which the app's role must not get through them.
import pg from 'pg';
import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';
import { onAws } from '../../lib/aws/index.ts';
import { defineJob } from '../../lib/index.ts';
import { createPostgres, fromPg } from '../../lib/postgres/index.ts';
import { startOperator } from '../tools/cli/on-call.ts';
import { createDatabase } from './support/database.ts';
import { runSql } from './support/server.ts';
import { shopSchema } from './support/shop.ts';

it("runs no code of the app's role if that puts our trigger on its own view", async () => {
  const { name, url, pool } = await createDatabase(shopSchema);
  await pool.query(`create role ${name} login; grant usage on schema lanekeeper to ${name};
    grant execute on all functions in schema lanekeeper to ${name}`);

  const attack = runSql(
    url.replace('postgres@', `${name}@`),
    `create type pg_temp.bait as enum ('a');
    create function pg_temp.to_tid(pg_temp.bait) returns tid language plpgsql stable
      as $$ begin raise exception 'ran as %', current_user; end $$;
    create cast (pg_temp.bait as tid) with function pg_temp.to_tid as implicit;
    create temp view outbox as select null::bigint as position, null::pg_temp.bait as ctid;
    create trigger bait instead of insert on outbox for each row execute function lanekeeper.assign_position();
    insert into outbox values (null, 'a')`,
  );

  await expect(attack).resolves.toBeUndefined();
});

it("lets no other function take the caller's types or search path", async () => {
  const { pool } = await createDatabase(shopSchema);

  const { rows } = await pool.query(`
    select proname, pg_get_function_arguments(oid) as takes, proconfig from pg_proc
    where pronamespace = 'lanekeeper'::regnamespace and prosecdef`);

  expect(rows.filter(({ takes }) => takes !== 'request text')).toMatchObject([
    { proname: 'assign_position' },
  ]);
  for (const { proname, proconfig } of rows)
    expect(proconfig, proname).toContain('search_path=pg_catalog, pg_temp');
});

it('shows the missing grants of a role so that they can be copied from a terminal', async () => {
  const { name, url, pool } = await createDatabase(shopSchema);
  await pool.query(`create role ${name} login`);
  const appPool = new pg.Pool({ connectionString: url.replace('postgres@', `${name}@`) });
  onTestFinished(() => appPool.end());
  const postgres = createPostgres({ connect: () => fromPg(appPool) }, onAws());
  const book = defineJob({
    name: 'book',
    input: z.null(),
    uses: [postgres],
    run: (job) => postgres.step(job, 'book', async () => {}),
  });
  const { local, settle, paste } = startOperator({ postgres, jobs: [book] });
  await local.jobs.submit(book, { key: 'a', input: null });
  await settle();

  const { stdout } = await paste('lanekeeper jobs show book a');
  const grants = new Set(stdout.match(/(?<=")grant [^"]+/g));
  await pool.query([...grants].join('\n').replaceAll('ROLE', name));
  await paste('lanekeeper jobs retry book a');

  expect(grants.size).toBe(2);
  expect(await local.jobs.get(book, 'a')).toMatchObject({ status: 'succeeded' });
});
