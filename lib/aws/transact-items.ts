import type { TransactWriteItem } from '@aws-sdk/client-dynamodb';
import { permanent } from '../core/failure.ts';
import type { Backend } from '../ports/backend.ts';
import type { Write } from '../ports/store.ts';
import { arrangeSubmissions } from '../store/submissions.ts';
import { prepareWrites } from '../tables/prepare-writes.ts';
import type { Usable } from '../tables/uses.ts';
import type { Writes } from '../tables/writes.ts';
import { buildTransactItem } from './dynamo-format.ts';
import type { DynamoStore } from './dynamo-store.ts';

/**
 * Converts writes, or the result of `inboxWrite`, into items for a `TransactWriteItems` request that you send with your
 * own SDK client.
 *
 * A submission takes one item, or two if its job has a group or a limit. If the job exists already, DynamoDB refuses
 * your whole transaction.
 *
 * @throws Failure `backend-not-on-aws` if the backend was not created by `onAws`, or as `job.commit` does for a mistake
 */
export function transactItems<const T extends readonly unknown[]>(
  writes: Writes<T, Usable>,
  backend: Backend,
): Promise<TransactWriteItem[]>;
export function transactItems(inboxWrite: Write, backend: Backend): Promise<TransactWriteItem[]>;
export async function transactItems(list: unknown, backend: Backend): Promise<TransactWriteItem[]> {
  const { store } = backend;
  // `lanekeeper dev` may create the backend with another copy of this library, so `instanceof` would fail.
  if (!('resolveTableName' in store))
    throw permanent(
      'backend-not-on-aws',
      'transactItems needs a backend that was created by onAws(), on DynamoDB. To use it under lanekeeper dev, start that with --endpoint',
    );
  const writes = 'table' in Object(list) ? [list as Write] : await convertWrites(backend, list);
  return writes.map((write) =>
    buildTransactItem(write, (store as DynamoStore).resolveTableName(write.table)),
  );
}

async function convertWrites(backend: Backend, list: unknown): Promise<readonly Write[]> {
  const prepared = await prepareWrites({ backend, call: 'transactItems', maxWrites: 100 }, list);
  return arrangeSubmissions(prepared.map(({ write }) => write));
}
