import { describe, expect, it } from 'vitest';
import { days, minutes, tenantAction } from '../../../lib/index.ts';
import { reindexJobs } from '../../../lib/jobs/maintenance/reindex.ts';
import { startLocal } from '../../../lib/local/index.ts';
import { byShop, defineReport, listSkips, request } from '../schedules/dynamic-helpers.ts';
import { act, dumpTables, getTenantStatus } from './helpers.ts';

const defineShopReport = () => defineReport({ overlap: 'queue' }, { tenant: byShop });

describe("a tenant's dynamic schedules", () => {
  it('are listed apart from its jobs and from other tenants', async () => {
    const { report } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('acme', '0 5 * * *'));
    await local.jobs.schedule(report, request('other', '0 5 * * *'));
    await local.clock.advance(days(1));

    expect(await local.jobs.listSchedules(report, { tenant: 'acme' }).toArray()).toMatchObject([
      { key: 'acme', tenant: 'acme' },
    ]);
    expect(await local.jobs.list(report, { tenant: 'acme' }).toArray()).toMatchObject([
      { key: '@acme/2026-01-01T05:00:00.000Z' },
    ]);
    expect(() => local.jobs.listSchedules(report, { tenant: undefined as never })).toThrow(
      expect.objectContaining({ code: 'tenant-invalid' }),
    );
    expect(() => local.jobs.listSchedules(defineReport().report, { tenant: 'acme' })).toThrow(
      'has no setting "tenant"',
    );
  });

  it("can't be replaced by another tenant that uses the same key", async () => {
    const { report } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    const nightly = (shop: string) => ({ ...request(shop, '0 5 * * *'), key: 'nightly' });
    await local.jobs.schedule(report, nightly('acme'));
    const advice = "include the tenant's id in the key";

    await expect(local.jobs.schedule(report, nightly('other'))).rejects.toThrow(advice);
    await expect(local.tables.commit([{ schedule: report, ...nightly('other') }])).rejects.toThrow(
      advice,
    );
    expect(await local.jobs.getSchedule(report, 'nightly')).toMatchObject({ tenant: 'acme' });
  });

  it('belong to only one of two tenants whose writes create the same key at the same time', async () => {
    const { report } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    const save = (shop: string, key: string) =>
      local.tables.commit([{ schedule: report, ...request(shop, '0 5 * * *'), key }]);

    const results = await Promise.allSettled([save('acme', 'nightly'), save('other', 'nightly')]);
    await Promise.all([save('acme', 'own'), save('acme', 'own')]);

    expect(results).toMatchObject([
      { status: 'fulfilled' },
      { reason: { code: 'schedule-invalid', message: expect.stringContaining('another tenant') } },
    ]);
    expect(await local.jobs.listSchedules(report, { tenant: 'acme' }).toArray()).toHaveLength(2);
  });

  it("skip their runs and can't be saved while it is closed, and continue once it is open", async () => {
    const { report, runs } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('acme', '0 5 * * *'));
    await act(local, 'close');
    await local.clock.advance(days(1));
    await expect(local.jobs.schedule(report, request('acme', '0 6 * * *'))).rejects.toMatchObject({
      code: 'tenant-closed',
    });
    await act(local, 'reopen');
    await local.clock.advance(days(1));

    expect(listSkips(local)).toEqual(['report/@acme 1 tenant-closed']);
    expect(runs).toEqual(['acme 02T05:00']);
  });

  it('show no next run while it is closed', async () => {
    const { report } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    const { nextRunAt } = await local.jobs.schedule(report, request('acme', '0 5 * * *'));
    await local.jobs.schedule(report, request('other', '0 5 * * *'));
    await act(local, 'close');
    await local.clock.advance(minutes(5));

    const listed = await local.jobs.listSchedules(report).toArray();
    expect(Object.fromEntries(listed.map((each) => [each.key, each.nextRunAt]))).toStrictEqual({
      acme: undefined,
      other: nextRunAt,
    });
    expect(await local.jobs.getSchedule(report, 'acme')).toHaveProperty('nextRunAt', undefined);

    await act(local, 'reopen');
    await local.clock.advance(minutes(5));
    expect(await local.jobs.getSchedule(report, 'acme')).toMatchObject({ nextRunAt });
  });

  it('are removed by its erasure', async () => {
    const { report, runs } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    await local.jobs.schedule(report, request('acme', '0 5 * * *', { text: 'secret' }));
    await local.jobs.schedule(report, request('other', '0 5 1 * *'));
    await local.clock.advance(days(1));
    await act(local, 'erase');
    await local.clock.advance(days(2));

    expect(await getTenantStatus(local)).toBe('erased');
    expect(await dumpTables(local)).not.toMatch(/secret|@acme/);
    expect(await local.jobs.listSchedules(report).toArray()).toMatchObject([{ key: 'other' }]);
    expect(runs).toHaveLength(2);
  });

  it('stop its erasure if they were saved without a tenant, until reindex has given them one', async () => {
    const { report } = defineShopReport();
    await using local = await startLocal({ jobs: [report] });
    const older = defineReport().report;
    await local.jobs.schedule(older, request('acme', '0 0 1 7 *', { text: 'secret' }));
    await act(local, 'erase');
    await local.runUntilIdle();
    expect(await local.jobs.get(tenantAction, 'erase/acme')).toMatchObject({
      failure: { message: expect.stringMatching(/schedule report-.*"lanekeeper reindex"/) },
    });

    expect(await reindexJobs(local.backend, { jobs: [report] })).toMatchObject({
      assignedJobs: 1,
      problems: [],
    });
    await local.jobs.retry(tenantAction, 'erase/acme');
    await local.clock.advance(days(2));

    expect(await getTenantStatus(local)).toBe('erased');
    expect(await dumpTables(local)).not.toContain('secret');
  });
});
