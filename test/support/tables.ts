import { z } from 'zod';
import { defineTable } from '../../lib/index.ts';

/** Defines a table with the string keys `pk` and `sk`, whose rows may have any other attributes. */
export function definePlainTable<const Name extends string>(name: Name) {
  const item = z.looseObject({ pk: z.string(), sk: z.string() });
  return defineTable({ name, item, partitionKey: 'pk', sortKey: 'sk' });
}
