import { PGlite } from '@electric-sql/pglite';
import { expect, it } from 'vitest';
import { readDump } from '../support/dump.ts';
import { loadDump, loadSql } from '../support/load-dump.ts';
import { startStack } from '../support/stack.ts';
import { allJobs, connect, index } from './app.ts';

it("today's code gives the submissions in the dump's PostgreSQL outbox their tenants", async () => {
  const dump = readDump(`${import.meta.dirname}/dump`);
  await using database = await PGlite.create();
  await loadSql(database, dump);
  const now = new Date('2026-03-03T02:30Z');
  await using stack = startStack({ jobs: allJobs, postgres: connect(database), now, seed: 2 });
  await loadDump(stack.parts, dump);

  await stack.local.runUntilIdle();

  const { jobs } = stack.local;
  expect(await jobs.get(index, 'open:6')).toMatchObject({ tenant: 'open', status: 'succeeded' });
  expect(await jobs.get(index, 'closed:6')).toBeUndefined();
});
