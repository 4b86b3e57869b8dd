import type { TransactWriteItem } from '@aws-sdk/client-dynamodb';
import { fatal } from '../../core/failures/failure.ts';
import type { Backend } from '../../core/ports/backend.ts';
import { arrangeSubmissions } from '../../jobs/submit/arrange-submissions.ts';
import { prepareWrites } from '../../jobs/submit/prepare-writes.ts';
import type { Usable } from '../../jobs/tables/uses.ts';
import type { Writes } from '../../jobs/tables/writes.ts';
import { buildTransactItem } from './dynamo-format.ts';
import type { DynamoStore } from './dynamo-store.ts';

/**
 * Converts writes into items for a `TransactWriteItemsCommand` that you send with your own `DynamoDBClient`. They are
 * marshalled already, so the DocumentClient's `TransactWriteCommand` would fail with a `ValidationError`.
 *
 * A submission takes one item, or two if its job has a group or a limit. If the job exists already, DynamoDB refuses
 * your whole transaction. It does the same for an `update` that would elsewhere fail with `row-missing`.
 *
 * @throws Failure `backend-not-on-aws` unless the second argument is the result of `onAws()`. A mistake in the writes
 * throws as in `job.commit`
 */
export async function transactItems<const T extends readonly unknown[]>(
  writes: Writes<T, Usable>,
  backend: Backend,
): Promise<TransactWriteItem[]> {
  const { store } = backend;
  // `lanekeeper dev` may create the backend with another copy of this library, so `instanceof` would fail.
  if (!('resolveTableName' in store))
    throw fatal(
      'backend-not-on-aws',
      'transactItems needs onAws() as its second argument, on DynamoDB. To use it under lanekeeper dev, start that with --endpoint',
    );
  const context = { backend, call: 'transactItems', maxWrites: 100 };
  const prepared = await prepareWrites(context, writes);
  return arrangeSubmissions(prepared.map(({ write }) => write)).map((write) =>
    buildTransactItem(write, (store as DynamoStore).resolveTableName(write.table)),
  );
}
