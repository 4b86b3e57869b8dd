import { z } from 'zod';
import { defineTable, type Write } from '../../lib/index.ts';

/** Defines a table with the string keys `pk` and `sk`, whose rows may have any other attributes. */
export function definePlainTable<const Name extends string>(name: Name) {
  const item = z.looseObject({ pk: z.string(), sk: z.string() });
  return defineTable({ name, item, partitionKey: 'pk', sortKey: 'sk' });
}

/** The user's table that `createTestBackend` has. */
export const own = definePlainTable('own');

export type OwnWrite = Write<typeof own>;
