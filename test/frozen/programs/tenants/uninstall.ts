// A shop uninstalls the app, has its jobs erased, and returns.
import { days, defineJob, minutes, tenantAction, type TenantActionInput } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import * as z from 'zod';

const sync = defineJob({
  name: 'sync',
  input: z.object({ shopId: z.string(), orderId: z.string() }),
  tenant: (input) => input.shopId,
  group: { key: (input) => input.orderId, onFailure: 'block' },
  run: (job) => job.sleep('delivery', days(10)),
});

await using local = await startLocal({ jobs: [sync] });
const { jobs, clock } = local;

const submit = (key: string, orderId: string) =>
  jobs.submit(sync, { key, input: { shopId: 'acme', orderId } });

async function act(action: TenantActionInput['action']): Promise<void> {
  await jobs.submit(tenantAction, { key: `webhook-${action}`, input: { tenant: 'acme', action } });
  await clock.advance(action === 'erase' ? days(2) : minutes(10));
  const { status } = await jobs.getTenant('acme');
  const left = await jobs.list([sync], { tenant: 'acme' }).toArray();
  console.log(`after ${action}: ${status}, ${left.length} stored`);
}

for (const key of ['created', 'paid', 'other']) {
  await submit(key, key === 'other' ? 'order-2' : 'order-1');
  await clock.advance(minutes(1));
}
const { cancelled } = await jobs.cancelGroup(sync, 'order-2', { reason: 'it was a test order' });
console.log(`cancelGroup: ${cancelled} cancelled`);
for await (const job of jobs.list(sync, { tenant: 'acme', status: 'waiting' }))
  console.log(`${job.name} ${job.key} of ${job.tenant} is waiting`);

await act('close');
await submit('late', 'order-3').catch((error) => console.log(`a late job: ${error.code}`));
await act('erase');
const erasure = await jobs.get(tenantAction, 'webhook-erase');
if (erasure?.status === 'succeeded')
  console.log(`the erasure lists what it left: ${erasure.output.notErased.length > 0}`);
await act('reopen');
console.log(`an old key starts a new job: ${(await submit('created', 'order-1')).created}`);
