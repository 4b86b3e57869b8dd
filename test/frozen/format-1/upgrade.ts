import type { PGlite } from '@electric-sql/pglite';
import { postgresSchema } from 'lanekeeper/postgres';
import { openEmptyDatabase } from '../support/database.ts';
import { readDump } from '../support/dump.ts';
import { loadDump, loadSql } from '../support/load-dump.ts';
import { type Stack, startStack } from '../support/stack.ts';
import { Outside, type OutsideState } from './app/outside.ts';
import { defineShop, type Shop } from './app/shop.ts';

export const dump = readDump(`${import.meta.dirname}/dump`);

export interface UpgradedShop extends Stack {
  readonly shop: Shop;
  readonly outside: Outside;
  readonly database: PGlite;
}

/**
 * Starts today's code on the data of format 1, at 01:16 on 2 March 2026, which is ten minutes after the dump.
 *
 * @param runsSql - whether the user has run the SQL of today's release
 * @param rows - the DynamoDB rows, if a test needs a variant of those in the dump
 */
export async function upgrade({ runsSql = true, rows = dump.rows } = {}): Promise<UpgradedShop> {
  const database = await openEmptyDatabase();
  await loadSql(database, dump);
  if (runsSql) await database.exec(postgresSchema);
  const outside = new Outside(structuredClone(dump.outside) as OutsideState);
  const shop = defineShop(outside, database);
  // The dump was taken with the seed 1. With the same seed, a new random id could match an old one.
  const stack = startStack({ ...shop.config, now: new Date('2026-03-02T01:16Z'), seed: 2 });
  await loadDump(stack.parts, { ...dump, rows });
  return { ...stack, shop, outside, database };
}
