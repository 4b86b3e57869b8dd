import { SQS } from '@aws-sdk/client-sqs';
import { expect, it } from 'vitest';
import { getCallerPrefix } from '../../../functions/export/api.ts';
import { exportJob } from '../../../functions/export/job.ts';
import { payout } from '../../../functions/payouts/payout.ts';
import { onAws } from '../../../lib/aws/index.ts';
import { readText } from '../../../lib/core/ports/bucket.ts';
import { type Backend, createJobs } from '../../../lib/index.ts';
import { createApiEvent } from '../functions/export/requests.ts';
import { type Account, patiently } from '../stacks/account.ts';

/** Defines the tests of a deployed example. Each builds on the one before it. */
export function testDeployment(
  getAccount: () => Account,
  readQueueUrl: () => Promise<string>,
): void {
  it('runs an export from its API to its catalogue', async () => {
    const account = getAccount();
    const backend = connect(account);
    const body = { key: 'first', input: { dataset: 'cars.json', columns: ['Name'] } };
    const event = createApiEvent({ method: 'POST', body });
    const key = `${getCallerPrefix(event)}first`;

    await account.invoke('Api', JSON.stringify(event));

    await expect
      .poll(() => backend.store.read('catalogue', { pk: `group#${key}`, sk: 'total' }), patiently)
      .toMatchObject({ exports: 1, rows: 406 });
    const job = await createJobs(backend).get(exportJob, key);
    if (job?.status !== 'succeeded') throw new Error(`the job is ${job?.status}`);
    expect(await readText(backend.bucket, job.file?.key ?? '')).toMatch(/^Name\r\nchevrolet/);
  });

  it('runs an export from its queue to its catalogue', async () => {
    const { store } = connect(getAccount());

    await new SQS().sendMessage({
      QueueUrl: await readQueueUrl(),
      MessageBody: JSON.stringify({ key: 'first', input: { dataset: 'cars.json' } }),
      MessageGroupId: 'ada',
      MessageDeduplicationId: 'first',
    });

    await expect
      .poll(() => store.read('catalogue', { pk: 'group#queue:ada', sk: 'total' }), patiently)
      .toMatchObject({ exports: 1, rows: 406 });
  });

  it('runs a payout until it waits for its approval', async () => {
    const jobs = createJobs(connect(getAccount()));

    await jobs.submit(payout, { key: 'first', input: { customer: 'Ada', dollars: 5_000 } });

    await expect
      .poll(() => jobs.get(payout, 'first'), patiently)
      .toMatchObject({ status: 'waiting', reason: 'notification' });
  });

  it('allows each call that its functions have made', async () => {
    const account = getAccount();

    await account.runSchedules();

    expect(account.functions.size).toBe(8);
    for (const id of account.functions.keys()) expect(account.listRequests(id), id).not.toEqual([]);
    expect(await account.findRefusedCalls()).toEqual([]);
  });
}

function connect({ functions }: Account): Backend {
  const { LANEKEEPER_TABLES = '', LANEKEEPER_BUCKET = '' } =
    functions.get('Catalogue')?.variables ?? {};
  return onAws({ tables: JSON.parse(LANEKEEPER_TABLES), bucket: LANEKEEPER_BUCKET, targets: {} });
}
