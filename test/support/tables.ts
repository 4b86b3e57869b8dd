import { z } from 'zod';
import {
  type Backend,
  defineTable,
  type Job,
  type JobRequest,
  type Write,
} from '../../lib/index.ts';
import { prepareWrites } from '../../lib/tables/prepare-writes.ts';

/** Defines a table with the string keys `pk` and `sk`, whose rows may have any other attributes. */
export function definePlainTable<const Name extends string>(name: Name) {
  const item = z.looseObject({ pk: z.string(), sk: z.string() });
  return defineTable({ name, item, partitionKey: 'pk', sortKey: 'sk' });
}

/** The user's table that `createTestBackend` has. */
export const own = definePlainTable('own');

export type OwnWrite = Write<typeof own>;

/** Returns the writes of the store for a submission, as `transactItems` does. It commits nothing. */
export async function prepareSubmission(
  backend: Backend,
  submit: Job,
  request: JobRequest<unknown>,
) {
  const prepared = await prepareWrites({ backend, call: 'test', maxWrites: 100 }, [
    { submit, ...request },
  ]);
  return prepared.map(({ write }) => write);
}
