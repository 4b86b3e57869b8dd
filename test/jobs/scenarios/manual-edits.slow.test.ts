import { describe, expect, it } from 'vitest';
import type { WrittenFields } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { days, defineJob, hours, type Job, minutes } from '../../../lib/index.ts';
import type { LocalEnvironment } from '../../../lib/local/local-environment.ts';
import { byCustomer, describeJob, range, request, task } from '../../support/tasks.ts';
import { startMetered } from './helpers.ts';

const slow = defineJob({
  name: 'slow',
  input: task,
  group: byCustomer,
  async run(job) {
    if (job.input.n === 0) await job.sleep('pause', days(30));
  },
});

/** Has `n` children, each of which sleeps for a month. */
const parent = defineJob({
  name: 'parent',
  input: task,
  uses: [slow],
  async run(job) {
    const requests = range(job.input.n).map((n) => request(`child${n}`, 0));
    const { failed } = await job.all('all', slow, requests, { allowFailures: true });
    return failed;
  },
});

/** Changes the row of a job as somebody would in the AWS console, or deletes it. */
async function edit({ backend }: LocalEnvironment, job: Job, key: string, set?: WrittenFields) {
  const row = { table: tables.jobs, key: jobRowKey(createJobId(job.name, key)), when: [] };
  await backend.store.commit([set ? { ...row, kind: 'update', set } : { ...row, kind: 'delete' }]);
}

async function startParent(children: number) {
  const local = startMetered({ jobs: [parent, slow] });
  await local.jobs.submit(parent, request('ada', children));
  await local.runUntilIdle();
  return local;
}

const countCancelled = async ({ jobs }: LocalEnvironment) =>
  (await jobs.list(slow, { status: 'cancelled' }).toArray()).length;

describe('a parent whose child was deleted', () => {
  it('counts it as failed, and the child is named', async () => {
    await using local = await startParent(1);
    await edit(local, slow, 'child0-0');

    await local.clock.advance(hours(2.1));

    expect(await local.jobs.get(parent, 'ada-1')).toMatchObject({ output: 1 });
    expect(local.telemetry('wait-repaired')).toMatchObject([
      { reason: expect.stringContaining(`${createJobId('slow', 'child0-0')} no longer exists`) },
    ]);
  });

  it('can still read the results of its other children', async () => {
    const reader = defineJob({
      name: 'reader',
      input: task,
      uses: [slow],
      async run(job) {
        const requests = [request('deleted', 0), request('kept', 0)];
        const children = await job.all('all', slow, requests, { allowFailures: true });
        return (await children.results().toArray()).map(({ key }) => key);
      },
    });
    await using local = startMetered({ jobs: [reader, slow] });
    await local.jobs.submit(reader, request('ada', 0));
    await local.runUntilIdle();
    await edit(local, slow, 'deleted-0');
    await local.jobs.cancel(slow, 'kept-0');

    await local.clock.advance(hours(2.1));

    expect(await local.jobs.get(reader, 'ada-0')).toMatchObject({ output: ['kept-0'] });
  });

  it('can be cancelled', async () => {
    await using local = await startParent(2);
    await edit(local, slow, 'child0-0');

    await local.jobs.cancel(parent, 'ada-2');
    await local.clock.advance(minutes(30));

    expect(await countCancelled(local)).toBe(1);
    expect(local.telemetry('job-overdue')).toEqual([]);
  });
});

describe('a cancelled parent with a malformed child', () => {
  it('cancels all others, and reads only that child batch again', async () => {
    await using local = await startParent(100);
    await edit(local, slow, 'child0-0', { version: 'one' });

    await local.jobs.cancel(parent, 'ada-100');
    await local.clock.advance(minutes(1));
    expect(await countCancelled(local)).toBe(99);

    const { store } = local.parts;
    const read = store.read;
    const children = new Set<unknown>();
    store.read = (table, key) => {
      if (String(key['pk']).startsWith('job#slow')) children.add(key['pk']);
      return read(table, key);
    };
    await local.clock.advance(minutes(10));
    expect(children.size).toBe(20);
  });
});

describe('a job that has the group lock, and whose status was set to cancelled by hand', () => {
  async function start() {
    const local = startMetered({ jobs: [slow] });
    await local.jobs.submitMany(slow, [request('ada', 0), request('ada', 1)]);
    await local.runUntilIdle();
    await edit(local, slow, 'ada-0', { status: 'cancelled' });
    return local;
  }

  it('loses the group lock within two hours', async () => {
    await using local = await start();

    await local.clock.advance(hours(2.1));

    expect(await describeJob(local, slow, 'ada-1')).toBe('succeeded');
    expect(local.telemetry('wait-repaired')).toMatchObject([
      { reason: expect.stringContaining('is cancelled, but still occupied a place') },
    ]);
  });
});

describe('a deployment', () => {
  it('that removes the kind of a child raises an alarm for its parent’s sake', async () => {
    await using local = await startParent(1);

    Reflect.deleteProperty(local.parts.topology.deployedJobs, 'slow');
    await local.clock.advance(hours(2.1));

    expect(local.telemetry('job-overdue')).toContainEqual(
      expect.objectContaining({ job: expect.stringMatching(/^parent-/) }),
    );
  });
});
