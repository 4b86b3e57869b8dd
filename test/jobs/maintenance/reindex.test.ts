import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import type { Key, RowChange } from '../../../lib/core/ports/store.ts';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { type Duration, days, defineJob, hours, minutes, seconds } from '../../../lib/index.ts';
import { reindexJobs } from '../../../lib/jobs/maintenance/reindex.ts';
import { type LocalEnvironment, startLocal } from '../../../lib/local/index.ts';

/** Holds its group lock until it gets a notification. */
const payout = defineJob({
  name: 'payout',
  input: v.null(),
  group: () => 'ada',
  notifications: { go: v.null() },
  async run(job) {
    await job.waitFor('go', { timeout: days(30) });
  },
});

const note = defineJob({
  name: 'note',
  input: v.null(),
  retention: days(10),
  run: async () => {},
});

const keyOf = (name: string, key: string) => jobRowKey(createJobId(name, key));

const scan = ({ backend }: LocalEnvironment) => Array.fromAsync(backend.store.scan('jobs'));

const edit = ({ backend }: LocalEnvironment, key: Key, change: RowChange) =>
  backend.store.commit([{ table: 'jobs', key, when: [], ...change }]);

async function deleteSemaphoreRows(local: LocalEnvironment, sortKey = /./): Promise<void> {
  for (const { pk, sk } of await scan(local))
    if (/^(group|limit)#/.test(String(pk)) && sortKey.test(String(sk)))
      await edit(local, { pk: String(pk), sk: String(sk) }, { kind: 'delete' });
}

async function submitPayouts(local: LocalEnvironment, ...keys: string[]): Promise<void> {
  for (const key of keys) await local.jobs.submit(payout, { key, input: null });
  await local.clock.advance(seconds(5));
}

/** Returns what each payout waits for, or else its status. */
async function readStates(local: LocalEnvironment, ...keys: string[]) {
  await local.clock.advance(seconds(5));
  const jobs = await Promise.all(keys.map((key) => local.jobs.get(payout, key)));
  return jobs.map((job) => (job?.status === 'waiting' ? job.reason : job?.status));
}

const finish = (local: LocalEnvironment, key: string) =>
  local.jobs.notify(payout, key, { name: 'go', id: 'go', data: null });

describe('reindex after a change of the retention', () => {
  async function endNote(local: LocalEnvironment) {
    await local.jobs.submit(note, { key: 'a', input: null });
    await local.clock.advance(seconds(30));
    return { ...local.row('jobs', keyOf('note', 'a')) };
  }
  const deploy = ({ backend }: LocalEnvironment, retention: Duration | undefined) =>
    overrideBackend(backend, { readDeployedJobs: async () => ({ note: { retention } }) });

  it.each([1, 30])('counts a retention of days(%d) from the end of a job', async (count) => {
    await using local = await startLocal({ jobs: [note] });
    const before = await endNote(local);

    const report = await reindexJobs(deploy(local, days(count)));

    const ttl = Number(before['ttl']) + (count - 10) * 86_400;
    const dueAt = Number(before['changedAt']) + days(count);
    expect(local.row('jobs', keyOf('note', 'a'))).toEqual({ ...before, dueAt, ttl });
    expect(report).toEqual({
      jobs: 1,
      assignedJobs: 0,
      updatedJobs: 1,
      expiredJobs: 0,
      repairedGroupsAndLimits: 0,
      problems: [],
      warnings: [],
    });
  });

  it('keeps a job for good if the retention was removed', async () => {
    await using local = await startLocal({ jobs: [note] });
    expect(await endNote(local)).toHaveProperty('ttl');

    await reindexJobs(deploy(local, undefined));

    expect(local.row('jobs', keyOf('note', 'a'))).not.toHaveProperty('ttl');
  });

  it('hands a job that has only a time to live to the sweeper', async () => {
    await using local = await startLocal({ jobs: [note] });
    const before = await endNote(local);
    const set = { ttl: Math.ceil(Number(before['dueAt']) / 1_000) };
    await edit(local, keyOf('note', 'a'), { kind: 'update', set, remove: ['dueKey', 'dueAt'] });

    await reindexJobs(local.backend);

    expect(local.row('jobs', keyOf('note', 'a'))).toEqual(before);
  });

  it('leaves the expiry of a kind that was removed', async () => {
    await using local = await startLocal({ jobs: [note] });
    const before = await endNote(local);

    await reindexJobs(overrideBackend(local.backend, { readDeployedJobs: async () => ({}) }));

    expect(local.row('jobs', keyOf('note', 'a'))).toEqual(before);
  });

  it('publishes a forgotten event, and still counts from the end of its job', async () => {
    await using local = await startLocal({ jobs: [note] });
    const { changedAt, ttl } = await endNote(local);
    await edit(local, keyOf('note', 'a'), { kind: 'update', set: { published: 0 } });

    await reindexJobs(local.backend);
    await local.clock.advance(seconds(5));

    expect(local.row('jobs', keyOf('note', 'a'))).toMatchObject({ published: 1, changedAt, ttl });
  });
});

describe('reindex after a restore', () => {
  it('changes nothing in a healthy table', async () => {
    await using local = await startLocal({ jobs: [payout, note] });
    await local.jobs.submit(note, { key: 'a', input: null });
    await submitPayouts(local, 'a', 'b');
    const before = await scan(local);

    const report = await reindexJobs(local.backend);

    expect(report).toEqual({
      jobs: 3,
      assignedJobs: 0,
      updatedJobs: 0,
      expiredJobs: 0,
      repairedGroupsAndLimits: 0,
      problems: [],
      warnings: [],
    });
    expect(await scan(local)).toEqual(before);
  });

  it.each([/./, /^slot/, /^waiting/, /^counter/])(
    'keeps the order of a group that has lost the rows %s',
    async (sortKey) => {
      await using local = await startLocal({ jobs: [payout] });
      await submitPayouts(local, 'a', 'b', 'c');
      await deleteSemaphoreRows(local, sortKey);

      expect(await reindexJobs(local.backend)).toMatchObject({
        repairedGroupsAndLimits: 1,
        problems: [],
        warnings: [],
      });

      expect(await readStates(local, 'a', 'b', 'c')).toEqual(['notification', 'group', 'group']);
      await finish(local, 'a');
      expect(await readStates(local, 'a', 'b', 'c')).toEqual([
        'succeeded',
        'notification',
        'group',
      ]);
    },
  );

  it('rebuilds the slots of a limit before it gives one to a waiting job', async () => {
    const call = defineJob({
      name: 'call',
      input: v.null(),
      limit: { concurrency: 1, rate: { count: 1, per: hours(1) } },
      run: async () => {},
    });
    await using local = await startLocal({ jobs: [call] });
    for (const key of ['a', 'b', 'c']) {
      await local.jobs.submit(call, { key, input: null });
      await local.clock.advance(seconds(5));
    }
    await deleteSemaphoreRows(local, /^(slot|waiting)/);

    await reindexJobs(local.backend);
    await local.clock.advance(seconds(5));

    expect(await local.jobs.get(call, 'b')).toMatchObject({ reason: 'rate' });
    expect(await local.jobs.get(call, 'c')).toMatchObject({ reason: 'limit' });
    await local.jobs.cancel(call, 'b');
    await local.clock.advance(seconds(5));
    expect(await local.jobs.get(call, 'c')).toMatchObject({ reason: 'rate' });
  });

  it('deletes the group lock and the waiter row of jobs that no longer exist, and lets their group go on', async () => {
    await using local = await startLocal({ jobs: [payout] });
    await submitPayouts(local, 'a', 'b', 'c');
    for (const key of ['a', 'b']) await edit(local, keyOf('payout', key), { kind: 'delete' });

    await reindexJobs(local.backend);

    expect(await readStates(local, 'c')).toEqual(['notification']);
    expect((await scan(local)).map(({ sk }) => sk).sort()).toEqual(['counter', 'job', 'slot#000']);
  });

  it('puts a job back into the indexes', async () => {
    await using local = await startLocal({ jobs: [payout] });
    await submitPayouts(local, 'a');
    const key = keyOf('payout', 'a');
    const { dueKey, dueAt, listKey } = { ...local.row('jobs', key) };
    await edit(local, key, { kind: 'update', remove: ['dueKey', 'dueAt', 'listKey'] });

    expect(await reindexJobs(local.backend)).toMatchObject({ updatedJobs: 1 });

    expect(local.row('jobs', key)).toMatchObject({ dueKey, dueAt, listKey });
  });

  it('wakes a parent whose child batch has lost the end of its child', async () => {
    const parent = defineJob({
      name: 'parent',
      input: v.null(),
      uses: [payout],
      async run(job) {
        await job.all('pay', payout, [{ key: 'a', input: null }]);
      },
    });
    await using local = await startLocal({ jobs: [parent, payout] });
    await local.jobs.submit(parent, { key: 'p', input: null });
    await local.clock.advance(seconds(10));
    const backup = (await scan(local)).filter(({ pk }) => /^(job|children)#parent/.test(`${pk}`));
    await finish(local, 'a');
    // SQS would drop the parent's job message as a duplicate for 5 minutes.
    await local.clock.advance(minutes(6));
    for (const { pk, sk, ...fields } of backup)
      await edit(local, { pk: String(pk), sk: String(sk) }, { kind: 'put', fields });
    await local.clock.advance(seconds(10));
    expect(await local.jobs.get(parent, 'p')).toMatchObject({ reason: 'children' });

    await reindexJobs(local.backend);
    await local.clock.advance(seconds(5));

    expect(await local.jobs.get(parent, 'p')).toMatchObject({ status: 'succeeded' });
  });

  it('reports two jobs that both have the group lock, and a malformed row', async () => {
    await using local = await startLocal({ jobs: [payout] });
    await submitPayouts(local, 'a');
    await deleteSemaphoreRows(local);
    await submitPayouts(local, 'b', 'c');
    await edit(local, keyOf('payout', 'c'), { kind: 'update', set: { events: null } });

    const { problems } = await reindexJobs(local.backend);

    const [a, b, c] = ['a', 'b', 'c'].map((key) => createJobId('payout', key));
    expect(problems).toEqual([
      expect.stringContaining(`job#${c} is malformed`),
      expect.stringContaining(
        `${a} and ${b} are in the same group, but nothing keeps them from running at the same time`,
      ),
    ]);
  });

  it('only counts in a dry run', async () => {
    await using local = await startLocal({ jobs: [payout] });
    await submitPayouts(local, 'a', 'b');
    await deleteSemaphoreRows(local);
    const before = await scan(local);

    const report = await reindexJobs(local.backend, { dryRun: true });

    expect(report).toEqual({
      jobs: 2,
      assignedJobs: 0,
      updatedJobs: 0,
      expiredJobs: 0,
      repairedGroupsAndLimits: 1,
      problems: [],
      warnings: [],
    });
    expect(await scan(local)).toEqual(before);
  });
});
