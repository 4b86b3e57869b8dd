// Stands for the user's own function, which has only `grantSubmit`.

import { onAws } from '../../../../lib/aws/index.ts';
import { createJobs } from '../../../../lib/index.ts';
import { task } from './definitions.ts';

const jobs = createJobs(onAws());

export async function handler() {
  // An input of this size goes to the bucket.
  const input = { group: 'caller', act: 'wait', padding: 'x'.repeat(20_000) } as const;
  for (const key of ['cancelled', 'notified']) await jobs.submit(task, { key, input });
  await jobs.cancel(task, 'cancelled');
  await jobs.notify(task, 'notified', { name: 'go', id: 'go', data: null });
  await jobs.get(task, 'notified');
  await jobs.list(task, { status: 'failed' }).toArray();
}
