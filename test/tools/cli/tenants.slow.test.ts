import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { createJobId, jobRowKey } from '../../../lib/core/stored/job-keys.ts';
import { tables } from '../../../lib/core/stored/names.ts';
import { days, defineJob, hours, minutes } from '../../../lib/index.ts';
import { quoteForShell } from '../../../lib/tools/operations/format.ts';
import { createJobChecks } from '../../../lib/tools/operations/jobs/checks.ts';
import { readJob } from '../../../lib/tools/operations/jobs/details.ts';
import { parseJsonLines, runCli } from '../../support/cli.ts';
import { startOnCall, startOperator } from './on-call.ts';
import { index, jobs, part, report, sync } from './tenants.config.ts';

const config = '--config test/tools/cli/tenants.config.ts';

function startShops() {
  const operator = startOperator({ jobs });
  const { local, settle, paste } = operator;
  /** Runs a command, and joins the lines that the terminal has wrapped. */
  async function run(line: string) {
    const result = await paste(`lanekeeper ${line}`);
    return { ...result, text: (result.stderr + result.stdout).replaceAll(/\s+/g, ' ') };
  }
  async function submit(
    key: string,
    shop: string,
    { job = sync as typeof sync | typeof report, fails = false, isLate = false } = {},
  ) {
    const start = isLate && { startAt: new Date(local.clock.now() + days(9)) };
    await local.jobs.submit(job as typeof sync, { key, input: { shop, fails }, ...start });
    await settle();
  }
  /** Stores a job as the code before the setting `tenant` would have. */
  async function submitOld(key: string, shop: string, set = {}) {
    await submit(key, shop);
    const row = { table: tables.jobs, key: jobRowKey(createJobId('sync', key)) };
    await local.backend.store.commit([
      { ...row, kind: 'update', when: [], set, remove: ['tenant', 'tenantKey'] },
    ]);
  }
  const readJson = async (line: string) => parseJsonLines((await run(`${line} --json`)).stdout);
  const listKeys = async (filters: string) =>
    (await readJson(`jobs list ${filters}`)).map((job) => (job as { key: string }).key);
  return { ...operator, run, submit, submitOld, readJson, listKeys };
}

describe('lanekeeper tenants', () => {
  it('closes and reopens a tenant, and says what that means for its jobs', async () => {
    const { local, source, run, submit, readJson } = startShops();
    await submit('late', 'ada', { isLate: true });
    await submit('bad', 'ada', { fails: true });
    await submit('other', 'bob', { fails: true });

    expect((await runCli(['tenants', 'close', 'ada'], { source })).code).toBe(1);
    expect((await run('tenants close adda --dry-run')).text).toContain(
      'no jobs, so check that you have spelled',
    );
    expect((await run('tenants close ada')).text).toContain('"ada" has 2 jobs');
    expect((await run('tenants close ada')).text).toContain('has already been submitted');
    await local.clock.advance(minutes(5));

    expect(await readJson('tenants show ada')).toMatchObject([
      { status: 'closed', cancelled: 1, pending: [], recent: [{ action: 'close' }], notErased: [] },
    ]);
    expect((await run('jobs show sync late')).text).toMatch(
      /Closing its tenant ada has cancelled.* tenant ada /,
    );
    const failed = await run('jobs show sync bad');
    expect(failed.text).toContain("can't be retried while its tenant ada is closed");
    expect(failed.commands).toEqual([]);
    expect((await readJob(source, createJobId('sync', 'bad'))).offers).toMatchObject([
      { kind: 'cancel' },
    ]);
    expect(await run('jobs retry sync bad --dry-run')).toMatchObject({
      code: 1,
      text: expect.stringContaining('tenants reopen'),
    });
    expect((await run('jobs retry sync --status failed')).text).toMatch(
      /leaves out 1 job of the closed tenant ada.*Retried 1 of 1 job/,
    );
    expect((await run('jobs retry sync --tenant ada')).code).toBe(1);
    expect(
      (await run(`jobs submit sync new --input '{"shop":"ada"}' --dry-run ${config}`)).text,
    ).toMatch(/^tenant-closed/);

    await run('tenants reopen ada');

    expect((await run('tenants reopen ada')).text).toContain('already open');
    expect((await run('jobs retry sync bad')).code).toBe(0);
  });

  it("erases a tenant, names what it can't reach, and doesn't report its pauses as a problem", async () => {
    const { local, run, submit, readJson, paste } = startShops();
    const tenant = `-Ada's "shop" $HOME`;
    const argument = `-- ${quoteForShell(tenant)}`;
    await submit('done', tenant);

    const erased = await run(`tenants erase ${argument}`);
    await local.clock.advance(hours(3));

    expect(erased.text).toMatch(/can't be undone.*one to two days.*has 1 job\./);
    expect(erased.stdout).toContain('dead-letters purge QUEUE --group GROUP');
    expect((await run(`tenants reopen ${argument}`)).text).toContain('must wait for the erasure');
    await local.clock.advance(hours(1));
    const shown = await run(`tenants show ${argument}`);
    expect(shown.text).toMatch(
      /status erasing.*remaining 1.*Checks the tenant's jobs again.*groups skip QUEUE GROUP/,
    );
    expect((await paste(shown.commands[0] ?? '')).stdout).toMatch(/sync +done/);
    expect((await run('jobs show sync done')).text).toContain('deletes the job');
    for (const line of [
      'status',
      'status lanekeeper-tenant',
      'jobs list lanekeeper-tenant',
      `groups show lanekeeper-tenant ${argument}`,
    ])
      expect(await run(line)).toMatchObject({
        code: 0,
        text: expect.not.stringMatching(/a retry|retries|retried|has failed/i),
      });
    const [, action] = await readJson('jobs list lanekeeper-tenant');
    expect((await run(`jobs show ${(action as { id: string }).id}`)).text).toMatch(
      /^The job is in progress.*Wait for the next check/,
    );
  });

  it('explains a failed erasure, and retries it instead of queueing another', async () => {
    const { local, run, submitOld, readJson, listKeys } = startShops();
    await submitOld('old', 'ada');
    await run('tenants erase ada');
    await local.clock.advance(minutes(10));

    const shown = await run('tenants show ada');
    expect(shown.text).toMatch(
      /failed with "tenant-not-erased".*"lanekeeper reindex --stack shop"/,
    );
    expect(shown.commands).toContain('lanekeeper tenants erase ada --stack shop');
    for (const verb of ['close', 'reopen'])
      expect((await run(`tenants ${verb} ada --dry-run`)).text).toContain(
        'must wait, because the failed erasure',
      );

    await run(`reindex ${config}`);
    expect((await run('tenants erase ada')).text).toContain('Retried the erasure');
    await local.clock.advance(hours(28));

    expect(await readJson('tenants show ada')).toMatchObject([{ status: 'erased', remaining: 0 }]);
    expect(await listKeys('lanekeeper-tenant')).toHaveLength(1);
  });

  it('says how to finish a closing that was cancelled halfway', async () => {
    const { run } = startShops();
    await run('tenants close ada');
    await run('jobs cancel lanekeeper-tenant --group ada');

    expect((await run('tenants show ada')).text).toContain('use "tenants close" again');
  });

  it.each([
    'tenants show ada',
    'tenants erase ada',
    'tenants reopen ada',
    'jobs list --tenant ada',
  ])('refuses %s in a project without tenants', async (line) => {
    expect(await startOnCall().paste(`lanekeeper ${line}`)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^tenants-missing: /),
    });
  });
});

it('lists and changes only the jobs of the tenant in --tenant', async () => {
  const { run, submit, listKeys } = startShops();
  await submit('a1', 'ada', { fails: true });
  await submit('b1', 'bob', { fails: true });
  await submit('a2', 'ada', { job: report });
  await submit('b2', 'bob', { job: report });
  await submit('a3', 'ada');

  expect(await listKeys('--tenant ada')).toEqual(['a3', 'a2', 'a1']);
  expect(await listKeys('--tenant ada --limit 2')).toEqual(['a3', 'a2']);
  expect(await listKeys('sync --tenant ada')).toEqual(['a3', 'a1']);
  expect(await listKeys('--tenant ada --status failed --error broken')).toEqual(['a1']);
  expect(await listKeys('--tenant ada --group all')).toEqual(['a2']);
  await run('jobs cancel sync --tenant ada');
  expect(await listKeys('sync --status cancelled')).toEqual(['a1']);
});

it("shows and resets the version of the right tenant's debounce key", async () => {
  const { local, settle, run } = startShops();
  for (const [shop, version] of [
    ['ada', 70],
    ['bob', 9000],
    ['bob', 5],
  ] as const) {
    await local.jobs.submit(index, { key: `${shop}${version}`, input: { shop, version } });
    await settle();
  }
  const submission = `jobs submit index new --input '{"shop":"bob","version":80}' --dry-run`;

  expect((await run(`${submission} ${config}`)).text).toContain('9000');
  expect((await run('jobs show index bob5')).text).toContain('remembers version 9000');
  expect((await run('jobs reset-version index bob5')).text).toContain('forgotten version 9000');
  expect((await run('jobs show index ada70')).text).toContain(
    'version 70, which its debounce key remembers',
  );
});

it('refuses to submit a job from a config that has no tenant for it', async () => {
  const { source } = startShops();
  const old = defineJob({ name: 'sync', input: z.object({ shop: z.string() }), async run() {} });
  const inferred = { ...source, catalog: { ...source.catalog, isInferred: true as const } };

  for (const each of [source, inferred])
    await expect(
      createJobChecks([old], each).checkRequest('sync', { key: 'a', input: { shop: 'ada' } }),
    ).rejects.toMatchObject({ code: 'config-differs' });
});

describe('lanekeeper reindex', () => {
  it('gives old jobs their tenants, but only with the deployed config', async () => {
    const { run, submitOld, listKeys } = startShops();
    await submitOld('old', 'ada');

    for (const flag of ['', '--config test/tools/cli/staging.config.ts'])
      expect(await run(`reindex ${flag}`)).toMatchObject({
        code: 1,
        text: expect.stringMatching(/Checked 1 job.*no tenants were assigned.*--config FILE/),
      });
    expect(await run(`reindex ${config}`)).toMatchObject({
      code: 0,
      text: expect.stringMatching(
        /assigns a tenant to 1 job or schedule.*assigned a tenant to 1 job or schedule/,
      ),
    });
    expect(await listKeys('--tenant ada')).toEqual(['old']);
  });

  it('names a job that may have had a tenant through a deleted parent, but succeeds', async () => {
    const { local, settle, run } = startShops();
    await local.jobs.submit(part, { key: 'leaf', input: { shop: 'ada' } });
    await settle();
    const id = createJobId('part', 'gone');
    const set = { parent: { id, incarnation: 'old', step: 'a', batch: 0, index: 0 } };
    const key = jobRowKey(createJobId('part', 'leaf'));
    await local.backend.store.commit([{ table: tables.jobs, key, kind: 'update', when: [], set }]);

    for (const flag of ['--dry-run', '--yes'])
      expect(await run(`reindex ${flag} ${config}`)).toMatchObject({
        code: 0,
        text: expect.stringMatching(/some part jobs.*you need not do anything/),
      });
  });

  it('prints only the first of many similar problems', async () => {
    const { run, submitOld, readJson } = startShops();
    for (let i = 0; i < 8; i++) await submitOld(`old-${i}`, 'ada', { input: '{}' });

    const { code, text } = await run(`reindex --yes ${config}`);

    expect([code, text.match(/has no tenant/g)?.length]).toEqual([1, 5]);
    expect(text).toContain('omits 3 similar problems');
    expect((await readJson(`reindex --yes ${config}`))[0]).toHaveProperty('problems.length', 8);
  });
});
