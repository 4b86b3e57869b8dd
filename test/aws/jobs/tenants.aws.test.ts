import * as v from 'valibot';
import { expect, it } from 'vitest';
import { createJobs, defineJob, hours, minutes, tenantAction } from '../../../lib/index.ts';
import { sweepHandler } from '../../../lib/jobs/maintenance/sweeper.ts';
import { addTenantWorker } from '../../../lib/plan/config/tenants.ts';
import { runAhead } from '../support/clocks.ts';
import { context } from '../support/fixtures.ts';
import { createJobStack } from '../support/job-stack.ts';

const sync = defineJob({
  name: 'sync',
  input: v.string(),
  tenant: (tenant) => tenant,
  group: (tenant) => tenant,
  run: (job) => job.sleep('pause', hours(1_000)),
});

it('lists, closes, erases and reopens a tenant, and cancels a group', async () => {
  const stack = await createJobStack(addTenantWorker({ jobs: [sync] }).jobs);
  let minute = 0;
  const backend = runAhead(stack.backend, () => minutes(minute));
  const jobs = createJobs(backend);
  const submit = (tenant: string, key: string) => jobs.submit(sync, { key, input: tenant });
  const act = (action: 'close' | 'erase' | 'reopen') =>
    jobs.submit(tenantAction, { key: action, input: { tenant: 'acme', action } });
  async function list(tenant: string) {
    const views = await jobs.list(sync, { tenant }).toArray();
    return views.map(({ key, status }) => `${key} ${status}`).sort();
  }
  /** The stack has no relay, so the timer does its work. We move the clocks forward instead of waiting. */
  async function runFor(...pauses: number[]): Promise<void> {
    for (const pause of pauses) {
      minute += pause;
      await stack.runTimer(minutes(minute));
      await stack.runJobMessages(backend);
    }
  }

  for (const key of ['a1', 'a2']) await submit('acme', key);
  for (const key of ['b1', 'b2']) await submit('beta', key);
  await runFor(3);
  expect(await list('acme')).toEqual(['a1 waiting', 'a2 waiting']);

  await act('close');
  await runFor(3, 3, 3);
  expect(await jobs.getTenant('acme')).toMatchObject({ status: 'closed', cancelled: 2 });
  expect(await list('acme')).toEqual(['a1 cancelled', 'a2 cancelled']);
  await expect(submit('acme', 'a3')).rejects.toMatchObject({ code: 'tenant-closed' });
  expect(await jobs.cancelGroup(sync, 'beta')).toEqual({ cancelled: 2 });

  await act('erase');
  await runFor(3, 3, 25 * 60);
  await sweepHandler(backend)({}, context);
  await runFor(2 * 60);
  expect(await jobs.getTenant('acme')).toMatchObject({ status: 'erased', remaining: 0 });
  expect(await jobs.get(sync, 'a1')).toBeUndefined();
  expect(await list('beta')).toEqual(['b1 cancelled', 'b2 cancelled']);

  await act('reopen');
  await runFor(3, 3);
  expect(await submit('acme', 'a1')).toMatchObject({ created: true });
});
