import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { payout } from '../../../functions/payouts/payout.ts';
import { ShopStack } from '../../../infra/shop-stack.ts';
import { onAws } from '../../../lib/aws/index.ts';
import { createJobs } from '../../../lib/index.ts';
import { readStackResources } from '../../../lib/tools/operations/aws/stack-outputs.ts';
import { Account, patiently } from './account.ts';

// test/project/deployed and test/project/terraform run the exports.
describe('the sample’s shop on an emulator', { timeout: 300_000 }, () => {
  const account = new Account();
  const paths: unknown[] = [];
  const partner = createServer(({ url }, response) => {
    paths.push(url);
    response.end();
  });

  beforeAll(async () => {
    await once(partner.listen(0, '127.0.0.1'), 'listening');
    await account.open();
    const { port } = partner.address() as AddressInfo;
    const environment = { PARTNER_URL: `http://127.0.0.1:${port}` };
    await account.deploy(new ShopStack(account.createApp(), 'Shop', { stage: 'dev', environment }));
  }, 600_000);
  afterAll(async () => {
    partner.close();
    await account.close();
  });

  it('hands a shipment to the carrier', async () => {
    const { targets } = (await readStackResources('Shop/Shipments', {})).resources;

    await new SQSClient().send(
      new SendMessageCommand({
        QueueUrl: targets['Shipments'],
        MessageBody: JSON.stringify({ id: 'ada-1', address: '1 Main Street' }),
        MessageGroupId: 'ada',
        MessageDeduplicationId: 'ada-1',
      }),
    );

    await expect.poll(() => paths, patiently).toContain('/shipments');
  });

  it('pays an approved payout, with no request that its roles refuse', async () => {
    const { tables, bucket, targets } = (await readStackResources('Shop', {})).resources;
    const jobs = createJobs(onAws({ tables, bucket, targets }));

    await jobs.submit(payout, { key: 'a', input: { customer: 'Ada', dollars: 5_000 } });
    await jobs.notify(payout, 'a', { name: 'approved', id: 'manager', data: {} });

    await expect
      .poll(() => jobs.get(payout, 'a'), patiently)
      .toMatchObject({ status: 'succeeded' });
    expect(paths).toContain('/transfers');
    expect(account.listRequests('Jobpayout')).not.toEqual([]);
    expect(await account.findRefusedCalls()).toEqual([]);
  });
});
