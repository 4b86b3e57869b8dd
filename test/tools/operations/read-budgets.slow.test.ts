import { describe, expect, it } from 'vitest';
import { overrideBackend } from '../../../lib/core/ports/backend.ts';
import { readFailures } from '../../../lib/tools/operations/failures.ts';
import { readGroup } from '../../../lib/tools/operations/groups-and-limits/groups.ts';
import { readGroups } from '../../../lib/tools/operations/groups-and-limits/job-groups.ts';
import { readLimits } from '../../../lib/tools/operations/groups-and-limits/limits.ts';
import { readJob } from '../../../lib/tools/operations/jobs/details.ts';
import { readJobs } from '../../../lib/tools/operations/jobs/list.ts';
import { search } from '../../../lib/tools/operations/jobs/search.ts';
import { MeteredStore } from '../../../lib/tools/operations/metered-store.ts';
import { readOverview } from '../../../lib/tools/operations/overview.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { plantEndedJobs, plantGroup, plantParent } from './plant.ts';
import { requireValue, startProject, transfer, wrapStore } from './project.ts';

/** The project has two names of jobs. */
const names = 2;

async function measure(source: Source, read: (source: Source) => Promise<unknown>) {
  let requests = 0;
  const store = new MeteredStore(wrapStore(source, { read: () => requests++ }).backend);
  const page = await read({ ...source, backend: overrideBackend(source.backend, { store }) });
  // A scan would throw, and the page would then contain a failed read result.
  expect(JSON.stringify(page)).not.toContain('no page may scan');
  return { requests, units: store.units };
}

async function plantEverything() {
  const { source, submit } = startProject();
  const { backend } = source;
  for (let i = 0; i < 20; i++)
    await submit(`slot-${i}`, 'work', { job: transfer, seller: `t${i}` });
  const ada = { name: 'seller', key: 'ada' };
  const holder = await plantGroup(backend, { name: 'payout', count: 2_000, group: ada });
  for (let i = 0; i < 20; i++)
    await plantGroup(backend, {
      name: 'payout',
      count: 30,
      group: { name: 'seller', key: `s${i}` },
    });
  for (const name of ['payout', 'transfer'])
    for (const status of ['succeeded', 'failed'] as const)
      await plantEndedJobs(backend, { name, count: 500, status });
  const [small, large] = [
    await plantParent(backend, { name: 'payout', count: 500 }),
    await plantParent(backend, { name: 'payout', count: 20_000 }),
  ];
  return { source, ada, holder, small, large };
}

describe('with thousands of jobs, children and jobs in one group', () => {
  it('each page keeps its budget of read units and requests, and none scans', async () => {
    const { source, ada, holder, small, large } = await plantEverything();
    const { next: after } = await readJobs(source);

    const pages: Record<string, [budget: number, read: (source: Source) => Promise<unknown>]> = {
      overview: [80 + 20 * names, readOverview],
      jobs: [50 + 8 * names, readJobs],
      'older jobs': [50 + 8 * names, (on) => readJobs(on, { after })],
      'waiting jobs': [50 + 8 * names, (on) => readJobs(on, { status: 'waiting' })],
      'jobs of a group': [50 + 8 * names, (on) => readJobs(on, { group: 'ada' })],
      failures: [50 + 8 * names, readFailures],
      groups: [50 + 8 * names, readGroups],
      limits: [50 + 8 * names, readLimits],
      search: [30, (on) => search(on, 'ada')],
      group: [30, (on) => readGroup(on, ada)],
      holder: [30, (on) => readJob(on, holder)],
      'parent of 500': [30, (on) => readJob(on, small)],
      'parent of 20,000': [30, (on) => readJob(on, large)],
    };
    for (const [page, [budget, read]] of Object.entries(pages)) {
      const { units, requests } = await measure(source, read);
      expect.soft(units, `units of ${page}`).toBeLessThanOrEqual(budget);
      // A request costs at least half a unit.
      expect.soft(requests, `requests of ${page}`).toBeLessThanOrEqual(2 * budget);
    }

    expect((await readGroup(source, ada)).jobGroup?.waiting.kind).toBe('cut-off');
    expect((await readJob(source, large)).children).toMatchObject([
      { count: 20_000, progress: undefined },
    ]);
    const [counted] = (await readJob(source, large, { countsAllChildren: true })).children;
    expect(requireValue(counted?.progress)).toMatchObject({
      succeeded: 19_998,
      failed: 1,
      open: 1,
    });
  }, 60_000);
});
