import { hours, tenantAction } from 'lanekeeper';
import { expect, it } from 'vitest';
import { readDump } from '../support/dump.ts';
import { loadDump } from '../support/load-dump.ts';
import { type Stack, startStack } from '../support/stack.ts';
import { action, allJobs, index, order, update } from './app.ts';

const dump = readDump(`${import.meta.dirname}/dump`);

/** Leaves out PostgreSQL, which takes seconds to start. outbox.slow.test.ts covers it. */
async function openDump() {
  const messages = dump.messages.filter(({ queue }) => queue !== 'postgres.fifo');
  const stack = startStack({ jobs: allJobs, now: new Date('2026-03-03T02:30Z'), seed: 2 });
  await loadDump(stack.parts, { ...dump, messages });
  return stack;
}

async function listJobs({ local }: Stack, tenant: string): Promise<readonly string[]> {
  const views = await local.jobs.list(allJobs, { tenant }).toArray();
  return views.map(({ name, status }) => `${name} ${status}`).toSorted();
}

it("today's code knows the dump's tenants, and refuses the jobs of those that aren't open", async () => {
  await using stack = await openDump();
  const { jobs } = stack.local;
  const notOpen = ['closing', 'closed', 'erasing', 'erased'];

  expect(await Promise.all(['open', ...notOpen].map((shop) => jobs.getTenant(shop)))).toMatchObject(
    [
      { status: 'open' },
      { status: 'closing', cancelled: 1 },
      { status: 'closed', cancelled: 2 },
      { status: 'erasing', cancelled: 2, remaining: 5 },
      { status: 'erased', cancelled: 1, remaining: 0 },
    ],
  );
  expect(await listJobs(stack, 'open')).toEqual([
    'index succeeded',
    'order waiting',
    'order waiting',
    'page succeeded',
    'report succeeded',
  ]);
  for (const shop of notOpen)
    await expect(jobs.submit(index, update(shop, 9))).rejects.toMatchObject({
      code: 'tenant-closed',
    });
});

it("today's code finishes the dump's closing and its erasure", async () => {
  await using stack = await openDump();
  const { jobs, clock } = stack.local;

  await clock.advance(hours(26));

  expect(await jobs.getTenant('closing')).toMatchObject({ status: 'closed', cancelled: 6 });
  expect(await jobs.getTenant('erasing')).toMatchObject({ status: 'erased', remaining: 0 });
  expect(await listJobs(stack, 'erasing')).toEqual([]);
  expect(stack.parts.bucket.keys('').length).toBe(dump.files.length - 1);
  const debounceKeys = stack.parts.store
    .rawRows('jobs')
    .flatMap(({ sk, key }) => (String(sk).startsWith('debounce') ? key : []));
  expect(debounceKeys.toSorted()).toEqual(['closed:5', 'closing:5', 'open:5']);
});

it("today's code remembers what the dump's closed tenant has done, and nothing of the erased one", async () => {
  await using stack = await openDump();
  const { jobs, clock } = stack.local;
  const firstOrder = (shop: string) => ({ key: `${shop}:1`, input: { shop } });
  for (const shop of ['closed', 'erased']) await jobs.submit(tenantAction, action(shop, 'reopen'));
  await clock.advance(hours(1));

  for (const shop of ['open', 'closed', 'erased']) await jobs.submit(index, update(shop, 4));
  await clock.advance(hours(1));

  expect(await jobs.get(index, 'open:4')).toMatchObject({ status: 'superseded', by: 'open:5' });
  expect(await jobs.get(index, 'closed:4')).toMatchObject({ status: 'superseded', by: 'closed:5' });
  expect(await jobs.get(index, 'erased:4')).toMatchObject({ status: 'succeeded' });
  expect(await jobs.submit(order, firstOrder('erased'))).toMatchObject({ created: true });
  await expect(jobs.submit(order, firstOrder('closed'))).rejects.toMatchObject({
    code: 'job-key-conflict',
  });
  expect(await jobs.submit(tenantAction, action('closed', 'close'))).toMatchObject({
    created: false,
  });
});
