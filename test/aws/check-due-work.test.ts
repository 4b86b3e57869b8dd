import { describe, expect, it } from 'vitest';
import { runDoctor } from '../../lib/aws/doctor/doctor.ts';
import { tables } from '../../lib/core/resources.ts';
import { startProxy } from './support/proxy.ts';
import { createTestResources } from './support/resources.ts';

/** Creates a table with a job `count-<n>` for each key of the index `due`, which was due that many minutes ago. */
async function createDueJobs(...jobs: readonly (readonly [dueKey: string, minutesAgo: number])[]) {
  const { settings, backend } = await createTestResources();
  for (const [index, [dueKey, minutesAgo]] of jobs.entries()) {
    const key = { pk: `job#count-${index}`, sk: 'job' };
    const fields = { dueKey, dueAt: Math.floor(backend.clock.now()) - minutesAgo * 60_000 };
    await backend.store.commit([{ kind: 'put', table: tables.jobs, key, when: [], fields }]);
  }
  return settings;
}

describe('the doctor’s check of work that is due', () => {
  it.each([
    ['check#0', 6, 'error', 'timer-behind', 'Check that its rule is enabled'],
    ['wake#count#7', 6, 'error', 'timer-behind', 'Check that its rule is enabled'],
    ['send#3', -5, 'error', 'events-unpublished', 'Run "lanekeeper outbox backlog"'],
    ['blocked#5', 1, 'warning', 'group-blocked', 'Run "lanekeeper jobs show count-0"'],
    ['clean#1', 25 * 60, 'error', 'sweeper-behind', 'which was due 25 h ago'],
  ])('reports a job in %s that was due %i minutes ago', async (key, age, level, code, advice) => {
    const settings = await createDueJobs([key, age]);

    const { findings } = await runDoctor({ ...settings, checkJobs: true });

    expect(findings).toEqual([{ level, code, message: expect.stringContaining(advice) }]);
  });

  it('accepts work that has just become due, a backlog, and jobs that wait for long', async () => {
    const settings = await createDueJobs(
      ['check#0', 1],
      ['wake#count#0', 1],
      ['clean#0', 23 * 60],
      ['run#count#0', 600],
      ['behind#count#0', 600],
    );

    expect((await runDoctor({ ...settings, checkJobs: true })).findings).toEqual([]);
  });

  it('reads only the first jobs of each shard, and names the oldest', async () => {
    await using proxy = await startProxy();
    const settings = await createDueJobs(['check#4', 900], ...Array(12).fill(['check#0', 10]));

    const { findings } = await runDoctor({ ...settings, endpoint: proxy.url, checkJobs: true });

    expect(findings[0]?.message).toContain(
      '(at least 11), such as count-0, which was due 15 h ago',
    );
    expect(proxy.requests.map(({ operation }) => operation)).not.toContain('Scan');
  });

  it('watches only the sweeper on its schedule, since the timer reports the rest', async () => {
    const settings = await createDueJobs(['check#0', 6], ['send#0', 6], ['clean#0', 25 * 60]);

    expect((await runDoctor(settings)).findings).toMatchObject([{ code: 'sweeper-behind' }]);
  });
});
