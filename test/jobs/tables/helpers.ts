import * as z from 'zod';
import { defineTable } from '../../../lib/index.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';

export const accounts = defineTable({
  name: 'accounts',
  item: z.object({
    id: z.string(),
    balance: z.number(),
    withdrawals: z.number().default(0),
    isFrozen: z.boolean().optional(),
    note: z.string().nullable().optional(),
    tags: z.array(z.string()).optional(),
  }),
  partitionKey: 'id',
});

export const ada = { id: 'ada' };

/** Takes 100 from Ada's account, if it has them. */
export const withdrawal = {
  update: accounts,
  key: ada,
  add: { balance: -100, withdrawals: 1 },
  when: { balance: { gte: 100 } },
} as const;

export function setBalance({ tables }: Pick<LocalEnvironment, 'tables'>, balance: number) {
  return tables.commit([{ update: accounts, key: ada, set: { balance } }]);
}

export const readAccount = ({ tables }: Pick<LocalEnvironment, 'tables'>) =>
  tables.get(accounts, ada);
