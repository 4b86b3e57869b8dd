import { defineTable } from 'lanekeeper';
import * as z from 'zod';

export const accounts = defineTable({
  name: 'accounts',
  item: z.object({ id: z.string(), cents: z.number() }),
  partitionKey: 'id',
});

/** The same table as another team sees it. That team stores an attribute that `accounts` doesn't list. */
export const ratedAccounts = defineTable({
  name: 'accounts',
  item: z.object({ id: z.string(), cents: z.number(), rating: z.string().optional() }),
  partitionKey: 'id',
});
