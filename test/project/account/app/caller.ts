// Stands for the user's own function, which has only `grantSubmit` and `grantReadTables`.

import { onAws } from '../../../../lib/aws/index.ts';
import { createJobs, createTables } from '../../../../lib/index.ts';
import { log, task } from './definitions.ts';

const jobs = createJobs(onAws());
const tables = createTables(onAws());

/** `finished` is the key of a job that has succeeded, and whose event is published. */
export async function handler({ finished }: { readonly finished: string }) {
  // An input of this size goes to the bucket.
  const input = { group: 'caller', act: 'wait', padding: 'x'.repeat(20_000) } as const;
  for (const key of ['cancelled', 'notified']) await jobs.submit(task, { key, input });
  await jobs.cancel(task, 'cancelled');
  await jobs.notify(task, 'notified', { name: 'go', id: 'go', data: null });
  await jobs.get(task, 'notified');
  await jobs.list(task, { status: 'failed' }).toArray();
  const { padding } = await jobs.readInput(task, 'notified');
  const { group } = await jobs.readInput(task, finished);
  await jobs.erase(task, finished);
  const row = await tables.get(log, { id: group });
  return { paddingLength: padding?.length, entries: row?.entries };
}
