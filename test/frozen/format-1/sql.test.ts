// A database gets today's SQL on top of format 1's, and the previous release must still be able to call it.

import type { PGlite } from '@electric-sql/pglite';
import { postgresSchema } from 'lanekeeper/postgres';
import { afterAll, describe, expect, it } from 'vitest';
import { closeDatabase, openEmptyDatabase } from '../support/database.ts';
import { loadSql } from '../support/load-dump.ts';
import { dump } from './upgrade.ts';

afterAll(closeDatabase);

describe("today's SQL, applied to a database of format 1,", () => {
  it('gives the same columns, constraints and indexes as in a new database', async () => {
    const fresh = await describeTables(await openDatabase(postgresSchema));

    const upgraded = await describeTables(await openDatabase(dump.schema, postgresSchema));

    expect(fresh).toContain('outbox.group_id text NO');
    expect(upgraded).toEqual(fresh);
  });

  it.each([
    ['backlog', { limit: 10 }],
    ['drop_row', { id: 'ad0556b7-af2c-4ebd-b882-a65124d1e866', dryRun: true }],
    ['inspect', {}],
    ['measure', {}],
  ])('answers %s with every field of format 1', async (name, request) => {
    const database = await openEmptyDatabase();
    await loadSql(database, dump);
    await database.exec(
      "insert into lanekeeper.blocks values ('entries', '', now(), 1, 'refused')",
    );
    async function listAnsweredFields(): Promise<string[]> {
      const { rows } = await database.query<{ answer: string }>(
        `select lanekeeper.${name}($1) as answer`,
        [JSON.stringify(request)],
      );
      return listPaths(JSON.parse(rows[0]?.answer ?? ''));
    }
    const before = await listAnsweredFields();

    await database.exec(postgresSchema);

    expect(before).not.toEqual([]);
    expect(await listAnsweredFields()).toEqual(expect.arrayContaining(before));
  });
});

async function openDatabase(...scripts: readonly string[]): Promise<PGlite> {
  const database = await openEmptyDatabase();
  for (const script of scripts) await database.exec(script);
  return database;
}

async function describeTables(database: PGlite): Promise<string[]> {
  const { rows } = await database.query<{ line: string }>(`
    select concat_ws(' ', table_name || '.' || column_name, data_type, is_nullable, column_default) as line
    from information_schema.columns where table_schema = 'lanekeeper'
    union all select conrelid::regclass || ' ' || pg_get_constraintdef(oid)
    from pg_constraint where connamespace = 'lanekeeper'::regnamespace
    union all select indexdef from pg_indexes where schemaname = 'lanekeeper'`);
  return rows.map(({ line }) => line).sort();
}

function listPaths(value: unknown, prefix = ''): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, child]) => [
    prefix + name,
    ...listPaths(child, `${prefix}${name}.`),
  ]);
}
