import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { allowSchedules, defineJob, hours, minutes, tenantAction } from '../../../lib/index.ts';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { noteJobName } from '../../../lib/jobs/outbox/undeployed-jobs.ts';
import { buildSave } from '../../../lib/jobs/schedules/dynamic-row.ts';
import { scheduleList } from '../../../lib/tools/operations/declarations/schedules.ts';
import {
  applyBulkRemoval,
  previewBulkRemoval,
} from '../../../lib/tools/operations/dynamic-schedules/remove.ts';
import { quoteForShell } from '../../../lib/tools/operations/format.ts';
import { readJobs } from '../../../lib/tools/operations/jobs/list.ts';
import { readOverview, readStatus } from '../../../lib/tools/operations/overview.ts';
import type { Source } from '../../../lib/tools/operations/source.ts';
import { readTenant } from '../../../lib/tools/operations/tenants/tenant.ts';
import { parseJsonLines, runCli } from '../../support/cli.ts';
import { denyReads, wrapStore } from '../operations/project.ts';
import { startOperator } from './on-call.ts';
import { backup } from './schedules.config.ts';
import { sync } from './tenants.config.ts';

const digest = defineJob({
  name: 'digest',
  input: z.null(),
  schedules: { weekly: { cron: '0 3 * * MON', input: null } },
  dynamicSchedules: allowSchedules({ overlap: 'skip' }),
  async run() {},
});

const inConsole = { caller: 'console' } as const;

/** The clock starts at midnight, so a schedule's first run is at 00:30 by default. */
function startShops() {
  const operator = startOperator({ jobs: [backup, digest], now: new Date('2026-01-01T00:00Z') });
  const { local, paste, source } = operator;
  async function run(line: string, deployment = source) {
    const result = await paste(`lanekeeper ${line}`, deployment);
    return { ...result, text: (result.stderr + result.stdout).replaceAll(/\s+/g, ' ') };
  }
  async function readJson(line: string) {
    const { code, stdout } = await run(`${line} --json`);
    expect(code).toBe(0);
    return stdout === '' ? [] : parseJsonLines(stdout);
  }
  const listKeys = async (filters: string) =>
    (await readJson(`schedules list ${filters}`)).map((each) => (each as { key: string }).key);
  const save = (key: string, shop = key, cron = '30 0 * * *') =>
    local.jobs.schedule(backup, { key, cron, input: { shop, note: 'secret' } });
  async function saveMany(count: number, shop: string) {
    const keys = Array.from({ length: count }, (_, i) => `${shop}-${i}`);
    for (const key of keys) await save(key, shop);
    return keys;
  }
  return { ...operator, run, readJson, listKeys, save, saveMany };
}

/** Returns the source as it looks after a deployment has removed the job `backup`, or only its setting. */
async function undeploy(source: Source, what: 'job' | 'setting'): Promise<Source> {
  // On AWS the timer notes this name, but in memory it runs only when a job is due.
  await noteJobName(createEngine(source.backend), '@backup');
  const jobs = source.catalog.jobs.flatMap((job) => {
    if (job.name !== 'backup') return [job];
    const { dynamicSchedules, ...rest } = job;
    return what === 'job' ? [] : [rest];
  });
  return { ...source, catalog: { ...source.catalog, jobs } };
}

describe('lanekeeper schedules list and show', () => {
  it('pages through static and dynamic schedules, and filters them', async () => {
    const { local, run, listKeys, saveMany } = startShops();
    const [ada, bob] = [await saveMany(30, 'ada'), await saveMany(25, 'bob')];
    await local.jobs.schedule(digest, { key: 'own', cron: '@daily', input: null });
    await local.jobs.unschedule(backup, bob.pop() ?? '');

    const all = await listKeys('');

    expect(all.toSorted()).toEqual(['weekly', ...ada, ...bob, 'own'].sort());
    expect([all[0], all.at(-1)]).toEqual(['weekly', 'own']);
    expect((await listKeys('--tenant ada')).sort()).toEqual(ada.toSorted());
    expect((await listKeys('backup --tenant bob')).sort()).toEqual(bob.toSorted());
    expect(await listKeys('digest --tenant bob')).toEqual([]);
    expect(await listKeys('digest --type dynamic')).toEqual(['own']);
    expect(await listKeys('--type static')).toEqual(['weekly']);
    expect((await run('schedules list backup --limit 26')).text).toContain('stopped at 26');
    expect((await run('schedules list bakup')).text).toMatch(/^name-unknown/);
  });

  it('shows the input only on request, and shows a static schedule too', async () => {
    const { local, run, readJson, save } = startShops();
    await save('ada');
    await local.clock.advance(minutes(31));

    expect(await readJson('schedules show backup ada')).toEqual([
      {
        name: 'backup',
        key: 'ada',
        type: 'dynamic',
        tenant: 'ada',
        cron: '30 0 * * *',
        timeZone: 'UTC',
        state: 'on-time',
        nextRunAt: Date.parse('2026-01-02T00:30Z'),
        lastJobKey: '@ada/2026-01-01T00:30:00.000Z',
        skippedRuns: 0,
        lostRuns: [],
      },
    ]);
    expect((await run('schedules show backup ada')).text).not.toContain('secret');
    expect((await run('schedules list')).text).not.toContain('secret');
    expect((await run('schedules show backup ada --data')).text).toContain('| "note": "secret"');
    expect((await run('schedules show digest weekly --data')).text).toContain('type static');
    expect((await run('schedules show backup eve')).text).toMatch(/^schedule-missing/);
  });

  it("shows no next run for a closed tenant's schedule", async () => {
    const { local, run, readJson, save } = startShops();
    await save('ada');
    const input = { tenant: 'ada', action: 'close' } as const;
    await local.jobs.submit(tenantAction, { key: 'uninstall', input });
    await local.clock.advance(minutes(5));

    const [json] = await readJson('schedules show backup ada');
    expect(json).toMatchObject({ state: 'tenant-closed' });
    expect(json).not.toHaveProperty('nextRunAt');
    expect((await run('schedules list backup')).text).toContain('tenant closed');
    expect((await run('schedules show backup ada')).text).not.toContain('next run');
  });

  it('leads from an outage to a lost run with commands that can be pasted', async () => {
    const { local, source, run, paste, listKeys, save } = startShops();
    const key = `-Ada's "big" $(shop)`;
    await save(key, 'ada');
    await save('later', 'bob', '0 12 * * *');
    local.faults.outage('timer', hours(1));
    await local.clock.advance(minutes(33));
    expect((await run('status')).text).not.toContain('overdue');
    await local.clock.advance(minutes(3));

    expect((await run('status')).text).toContain('1 dynamic schedule of backup is overdue');
    expect(await listKeys('--problem overdue')).toEqual([key]);
    await local.clock.advance(minutes(30));

    const alarm = { name: 'shop/backup/Failing', description: '', since: local.clock.now() };
    const status = await run('status', { ...source, readAlarms: async () => [alarm] });
    expect(status.text).not.toContain('overdue.');
    expect(status.text).toContain('schedules list backup --problem lost');
    const [show = ''] = (await run('schedules list backup --problem lost')).commands;
    const shown = await paste(show);
    expect(shown.stdout).toMatch(/2026-01-01T00:30:00.000Z +late/);
    const submit = shown.commands[0]?.replace('JSON', `'{"shop":"ada"}'`) ?? '';
    expect((await paste(`${submit} --config test/tools/cli/schedules.config.ts`)).stderr).toBe('');
    expect(await listKeys('--problem lost')).toEqual([]);
  });

  it("escapes a key's control characters", async () => {
    const { run, save } = startShops();
    const key = 'a\u001b[2J\n  $ forged';
    await save(key, 'ada');

    for (const command of ['list', 'show backup', 'remove backup']) {
      const argument = command === 'list' ? '' : quoteForShell(key);
      const { code, stdout, stderr, commands } = await run(`schedules ${command} ${argument}`);
      expect({ code, commands }).toEqual({ code: 0, commands: [] });
      expect(stdout).toContain('forged');
      expect(stdout + stderr).not.toContain('\u001b');
    }
  });
});

describe('lanekeeper schedules remove', () => {
  it('asks first, and needs exactly one way of choosing the schedules', async () => {
    const { source, run, listKeys, save, saveMany } = startShops();
    await saveMany(2, 'ada');
    await save('bob');
    await save('eve');

    for (const rest of [['bob'], ['--all']])
      expect((await runCli(['schedules', 'remove', 'backup', ...rest], { source })).code).toBe(1);
    for (const rest of ['', 'bob --all', 'bob --tenant ada', '--all --tenant ada', "''"])
      expect((await run(`schedules remove backup ${rest}`)).code, rest).toBe(2);
    expect((await run('schedules remove backup --all --dry-run')).text).toMatch(
      /permanently deletes 4 schedules.*stops runs that would otherwise happen/,
    );
    expect(await run('schedules remove digest weekly')).toMatchObject({
      code: 1,
      text: expect.stringContaining('static schedule'),
    });
    expect(await listKeys('backup')).toHaveLength(4);

    expect((await run('schedules remove backup --tenant ada')).text).toContain('Removed 2 of 2');
    expect((await run('schedules remove backup bob')).text).toContain('Removed the schedule');
    expect((await run('schedules remove backup bob')).code).toBe(0);
    expect(await listKeys('backup')).toEqual(['eve']);
  });

  it.each(['ada', '--all'])(
    '%s spares what is saved while it waits for the answer',
    async (arg) => {
      const { source, listKeys, save } = startShops();
      await save('ada');
      async function ask() {
        await save('ada', 'ada', '@hourly');
        await save('bob');
        return 'y';
      }

      const result = await runCli(['schedules', 'remove', 'backup', arg], { source, ask });

      expect(result).toMatchObject({ code: 1, stdout: expect.stringContaining('saved again') });
      expect((await listKeys('backup')).sort()).toEqual(['ada', 'bob']);
    },
  );

  it('says how far it has come if DynamoDB fails', async () => {
    const { source, run, saveMany } = startShops();
    await saveMany(20, 'ada');
    let reads = 0;
    const failing = wrapStore(source, {
      read(pk) {
        if (pk.startsWith('schedule#') && ++reads > 5) throw new Error('access denied');
      },
    });

    expect(await run('schedules remove backup --all', failing)).toMatchObject({
      code: 1,
      text: expect.stringMatching(/Removed 5 of 20 schedules.*safe to repeat.*access denied/),
    });
  });

  it.each([
    ['job', 'is not deployed'],
    ['setting', "doesn't allow them"],
  ] as const)('clears the alert after a deployment has removed the %s', async (what, cause) => {
    const { source, run, paste, saveMany } = startShops();
    await saveMany(3, 'ada');
    const deployed = await undeploy(source, what);

    const status = await run('status', deployed);
    expect(status.text).toContain(`of backup can't run, because backup ${cause}`);
    expect((await run('schedules list', deployed)).text).toMatch(/ada-0.*not deployed/);
    expect((await run('schedules show backup ada-0', deployed)).text).toContain('not-deployed');
    expect(JSON.stringify(await readJobs(deployed))).not.toContain('@backup');
    const [remove = ''] = (await paste(status.commands[0] ?? '', deployed)).commands;
    expect((await paste(remove, deployed)).stdout).toContain('Removed 3 of 3 schedules');

    expect((await run('status', deployed)).code).toBe(0);
  });

  it('removes more than 10,000 schedules only in a terminal, and counts them within a bound', async () => {
    const { source } = startShops();
    const { backend } = source;
    const settings = { name: 'backup', cron: '@daily', timeZone: 'UTC', input: '{}' };
    const times = { startsAt: backend.clock.now(), dueAt: backend.clock.now() };
    // We write the rows directly, because `jobs.schedule` would take much longer.
    for (let i = 0; i <= 10_000; i++)
      await backend.store.commit([buildSave(backend, { ...settings, key: `k${i}` }, times)]);
    const deployed = await undeploy(source, 'job');
    const request = { name: 'backup', all: true };
    const call = { caller: 'script' } as const;

    expect(JSON.stringify((await readOverview(deployed)).alerts)).toContain('1,000+ schedules');
    expect((await previewBulkRemoval(deployed, request, inConsole)).isPossible).toBe(false);
    const { pins } = await previewBulkRemoval(deployed, request, call);

    expect(await applyBulkRemoval(deployed, { ...request, ...pins }, call)).toEqual({
      kind: 'done',
      message: ['Removed 10,001 of 10,001 schedules.'],
    });
    expect((await readOverview(deployed)).alerts).toEqual([]);
  }, 120_000);
});

describe('the other commands', () => {
  it("keep a tenant's schedules apart from its jobs", async () => {
    const { local, source, run, readJson, saveMany } = startShops();
    await saveMany(2, 'ada');
    expect((await run('tenants erase ada --dry-run')).text).toContain(
      'has 0 jobs. - The erasure also removes its 2 schedules',
    );
    await local.jobs.submit(backup, { key: 'manual', input: { shop: 'ada' } });

    const shown = await run('tenants show ada');

    expect(shown.text).toContain('1 job and 2 schedules');
    expect(shown.commands).toContain('lanekeeper schedules list --tenant ada --stack shop');
    expect(await readJson('jobs list --tenant ada')).toMatchObject([{ key: 'manual' }]);
    expect((await run('status backup')).commands).toContain(
      'lanekeeper schedules list backup --stack shop',
    );
    expect((await run('status', denyReads(source, /^schedule#backup/))).text).toContain(
      'Could not read the schedules of backup',
    );
    expect((await run('outbox replay backup --since 1h --dry-run')).text).toContain('1 event');
  });

  it('make no request for dynamic schedules in an app that has none', async () => {
    const { source } = startOperator({ jobs: [sync] });
    const keys: string[] = [];
    const watched = wrapStore(source, { read: (pk) => keys.push(pk) });

    await scheduleList.read(watched, {}, inConsole);
    await scheduleList.read(watched, { name: 'sync' }, inConsole);
    expect(keys).toEqual([]);
    await readTenant(watched, 'ada');
    expect(keys.filter((pk) => /^tenant#.*#0$/.test(pk))).toHaveLength(1);
    await readOverview(watched);
    await readStatus(watched, 'sync');

    expect(keys.filter((pk) => /^(schedule#|@)/.test(pk))).toEqual([]);
  });
});
