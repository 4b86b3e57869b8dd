import * as v from 'valibot';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { stopClock } from '../support/clocks.ts';
import { startProxy } from '../support/proxy.ts';
import { createTestResources, type TestResources } from '../support/resources.ts';

const orderedJob = defineJob({
  name: 'count',
  input: v.string(),
  group: (group) => group,
  run: async () => {},
});

describe('the jobs of a group on AWS', () => {
  let resources: TestResources;
  beforeAll(async () => {
    resources = await createTestResources();
  });

  it('cost one query and one transaction to submit, and one more write to reserve a position if the group is busy', async () => {
    await using proxy = await startProxy();
    const jobs = createJobs(stopClock(resources.connectVia(proxy.url)));

    const first = await jobs.submit(orderedJob, { key: 'first', input: 'costs' });
    const second = await jobs.submit(orderedJob, { key: 'second', input: 'costs' });

    expect(first).toMatchObject({ created: true, status: 'queued' });
    expect(second).toMatchObject({ created: true, status: 'waiting', reason: 'group' });
    expect(proxy.requests.map(({ operation }) => operation)).toEqual([
      ...['Query', 'TransactWriteItems', 'SendMessageBatch'],
      ...['Query', 'UpdateItem', 'TransactWriteItems'],
    ]);
    for (const key of ['first', 'second'])
      expect((await jobs.submit(orderedJob, { key, input: 'costs' })).created).toBe(false);
  });

  it('can be submitted by a hundred callers at once, although transactions conflict', async () => {
    await using proxy = await startProxy();
    proxy.lockRows();
    const backend = resources.connectVia(proxy.url, { observe() {} });
    const keys = Array.from({ length: 100 }, (_, n) => `many-${n}`);

    // The first transaction stays open until another one has run into it.
    const holding = proxy.hold('TransactWriteItems', 'commit');
    // Each caller has its own client, because one client would send these submissions one after the other.
    const submitting = Promise.all(
      keys.map((key) => createJobs(backend).submit(orderedJob, { key, input: 'busy' })),
    );
    const hold = await holding;
    await vi.waitUntil(() => proxy.countConflicts() > 0, { timeout: 60_000 });
    await hold.release();

    expect((await submitting).map(({ created }) => created)).toEqual(keys.map(() => true));
    const views = await createJobs(backend).list(orderedJob, { group: 'busy' }).toArray();
    expect(views.map(({ status }) => status).toSorted()).toEqual([
      'queued',
      ...Array(99).fill('waiting'),
    ]);
  });
});
