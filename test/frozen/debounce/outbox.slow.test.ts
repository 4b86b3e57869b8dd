import { PGlite } from '@electric-sql/pglite';
import { expect, it } from 'vitest';
import { readDump } from '../support/dump.ts';
import { loadDump, loadSql } from '../support/load-dump.ts';
import { startStack } from '../support/stack.ts';
import { connect, index } from './app.ts';

it("today's code debounces the submission in the dump's PostgreSQL outbox", async () => {
  const dump = readDump(`${import.meta.dirname}/dump`);
  await using database = await PGlite.create();
  await loadSql(database, dump);
  const now = new Date('2026-03-01T04:25Z');
  await using stack = startStack({ jobs: [index], postgres: connect(database), now, seed: 2 });
  await loadDump(stack.parts, dump);

  await stack.local.runUntilIdle();

  expect(await stack.local.jobs.get(index, 'done:8')).toMatchObject({ by: 'done:9' });
});
