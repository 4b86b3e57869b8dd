import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineQueue, hours, minutes } from '../../../lib/index.ts';
import { readOverview } from '../../../lib/tools/operations/overview.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli, parseJsonLines } from '../../support/cli.ts';
import { denyReads, payout, secret, startProject, transfer } from './project.ts';
import { startShop } from './queue-shop.ts';

/** The job `stuck` blocks the group `ada` of payouts, and the message `bad` the group `cust-2` of webhooks. */
async function blockGroups() {
  const handled: string[] = [];
  const broken = new Set(['bad']);
  const webhooks = defineQueue({
    name: 'webhooks',
    schema: v.string(),
    poison: 'block',
    retry: { maxAttempts: 1 },
    async handle({ body }) {
      if (broken.has(body)) throw new RangeError('too long');
      handled.push(body);
    },
  });
  const project = startProject({ jobs: [payout, transfer], queues: [webhooks] });
  await project.submit('stuck', 'fail');
  await project.submit('next');
  for (const body of ['bad', 'good'])
    await project.local.queue(webhooks).send(body, { group: 'cust-2' });
  await project.local.clock.advance(minutes(3));
  return { ...project, handled, broken, lanekeeper: createCli(project.source) };
}

describe('lanekeeper status', () => {
  it('exits with 0 while all is well, and with 1 if it can’t read something', async () => {
    const { source, submit } = startProject();
    await submit('a', 'sleep');

    const calm = await createCli(source)('status');
    const blind = await createCli(denyReads(source, /#failed#/))('status');

    expect(calm.stdout).toMatch(/^Nothing needs attention\n.*\npayout +0 +0 +1 +0\n/s);
    expect(blind.stdout).toMatch(/Could not read.*access denied.*\npayout +0 +0 +1 +\?\n/s);
    expect([calm.code, blind.code]).toEqual([0, 1]);
  });

  it('says that a job is being retried, and how to see its error', async () => {
    const { source, submit } = startProject();
    await submit('busy', 'retry');

    const { stdout } = await createCli(source)('status');

    expect(stdout).toMatch(/^1 job is being retried\n.*\$ lanekeeper status payout --stack shop/s);
  });

  it('does not give the first error of a retrying job as its last', async () => {
    const { local, source, submit } = startProject();
    await submit('busy', 'retry');
    await local.clock.advance(minutes(15));

    const { stdout } = await createCli(source)('status payout');

    expect(stdout).toMatch(
      /\nERROR +JOBS +FIRST +MESSAGE\nbank-busy\.\w+ +1 retrying +15 min ago /,
    );
  });

  it('says what the overview says, and exits with 1', async () => {
    const { source, lanekeeper } = await blockGroups();

    const { code, stdout } = await lanekeeper('status');
    const json = await lanekeeper('status --json');

    const { alerts } = await readOverview(source);
    expect([code, json.code, alerts.length]).toEqual([1, 1, 2]);
    for (const { title, detail, command } of alerts)
      expect(stdout).toContain(`${formatText(title)}\n  ${formatText(detail)}\n  $ ${command}\n`);
    expect(parseJsonLines(json.stdout)).toMatchObject([
      { alerts: [{ name: 'webhooks' }, { name: 'payout' }] },
    ]);
    expect(stdout + json.stdout).not.toContain(secret);
  });

  it('does not count an expected failure among the failed jobs', async () => {
    const { lanekeeper } = await blockGroups();

    expect((await lanekeeper('status')).stdout).toMatch(/FAILED UNEXPECTEDLY\npayout .* 0\n/);
  });

  it('points to the jobs of a name that a rollback has removed', async () => {
    const { source, submit } = startProject();
    await submit('a', 'sleep');
    const catalog = { jobs: source.catalog.jobs.slice(1), queues: [] };

    const { stderr } = await createCli({ ...source, catalog })('status payout');

    expect(stderr).toMatch(/no longer has the job "payout".*lanekeeper jobs list payout/);
  });

  it('adds the errors and groups of one name, and lists the names for an unknown one', async () => {
    const { lanekeeper } = await blockGroups();

    expect((await lanekeeper('status payout')).stdout).toMatch(
      /\niban-rejected\.\w+ +1 failed as expected in 24 h .*\nada +stuck +1 /s,
    );
    expect((await lanekeeper('status webhooks')).stdout).toMatch(/\ncust-2 +RangeError .*too long/);
    expect(await lanekeeper('status payuot')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('payout, transfer, webhooks'),
    });
  });

  it('shows late events only for the name that has them', async () => {
    const { local, source, submit } = startProject();
    local.faults.outage('events', hours(1));
    await submit('a');
    await local.clock.advance(minutes(5));

    expect((await createCli(source)('status payout')).stdout).toContain('of 1 job are late');
    expect((await createCli(source)('status transfer')).code).toBe(0);
  });

  it('shows the last and the next run of a schedule', async () => {
    await using shop = startShop();
    await shop.local.clock.advance(hours(1));

    expect((await createCli(shop.source)('status report')).stdout).toMatch(
      /\nreport\/nightly +30 0 \* \* \* \(UTC\) +30 min ago +succeeded +2026-01-02T00:30/,
    );
  });
});

describe('lanekeeper groups', () => {
  it('shows what blocks a group of jobs, retries it, and skips it', async () => {
    const { lanekeeper, settle, see } = await blockGroups();

    const blocked = await lanekeeper('groups show payout ada');
    await lanekeeper('groups retry payout ada');
    await settle();
    const retried = await see('stuck');
    const skip = await lanekeeper('groups skip payout ada --yes');
    await settle();

    expect(blocked.stdout).toMatch(
      /^Group ada of payout is blocked.*"iban-rejected".*\nstuck +ada +failed.*\nnext +ada +waiting/s,
    );
    expect(retried).toMatchObject({ status: 'failed', generation: 3 });
    expect(skip).toMatchObject({
      code: 0,
      stdout: `payout stuck: The job is cancelled. The job's step "reserve" is saved, and the cancellation itself doesn't undo that work.\n`,
    });
    expect(await see('next')).toMatchObject({ status: 'succeeded' });
  });

  it.each([
    ['retry', ['bad', 'good'], ''],
    ['skip', ['good'], ' --yes'],
  ])(
    'shows what blocks a group of messages, and continues it with %s',
    async (verb, expected, flags) => {
      const { lanekeeper, settle, handled, broken } = await blockGroups();
      broken.clear();

      const blocked = await lanekeeper('groups show webhooks cust-2 --json --data');
      const { code } = await lanekeeper(`groups ${verb} webhooks cust-2${flags}`);
      await settle();

      expect(parseJsonLines(blocked.stdout)).toMatchObject([
        { name: 'webhooks', group: 'cust-2', isBlocked: true, error: 'RangeError' },
      ]);
      expect(blocked.stdout).toMatch(/"RangeError: too long"/);
      expect([code, handled]).toEqual([0, expected]);
    },
  );

  it('cancels no job that merely takes long, and lists the names for an unknown one', async () => {
    const { source, submit, getStatus } = startProject();
    await submit('a', 'sleep');

    const skip = await createCli(source)('groups skip payout ada --yes');
    const unknown = await createCli(source)('groups show payuot ada');

    expect(skip.stderr).toMatch(/^group-not-blocked: /);
    expect(unknown.stderr).toContain('Use one of payout, transfer');
    expect([skip.code, unknown.code, await getStatus('a')]).toEqual([1, 2, 'waiting']);
  });
});
