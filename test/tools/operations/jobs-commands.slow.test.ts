import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { defineJob, hours, minutes, permanent } from '../../../lib/index.ts';
import { createCli, parseJsonLines, runCli, splitLines } from '../../support/cli.ts';
import { refund as approvedRefund } from '../cli/approval.config.ts';
import { startProject, transfer, wrapStore } from './project.ts';

/** Starts a project whose invoices throw until `deployFix`. A key such as `ada-3` names the group. */
function startInvoices() {
  const ran: string[] = [];
  let isFixed = false;
  const invoice = defineJob({
    name: 'invoice',
    input: v.string(),
    group: (customer) => customer,
    retry: { maxAttempts: 1 },
    async run(job) {
      if (job.key.endsWith('card')) throw permanent('card-declined', 'no');
      try {
        if (job.key.endsWith('refund')) await job.step('charge', () => ran.push('charge'));
        if (job.key.endsWith('refund'))
          await job.step('ship', () => Promise.reject(permanent('lost', 'no')));
      } catch {
        await job.step('refund', () => {});
      }
      if (!isFixed) throw new TypeError(`order ${job.key} has no total`);
      ran.push(job.key);
    },
  });
  const project = startProject({ jobs: [invoice] });
  return {
    ...project,
    ran,
    lanekeeper: createCli(project.source),
    deployFix() {
      isFixed = true;
    },
    async fail(...keys: readonly string[]) {
      for (const key of keys)
        await project.local.jobs.submit(invoice, { key, input: key.replace(/-.*/, '') });
      await project.local.runUntilIdle();
    },
  };
}

describe('lanekeeper jobs retry without a key', () => {
  it('runs 1,200 failed jobs in 40 groups, each group in order', async () => {
    const { local, lanekeeper, fail, deployFix, ran } = startInvoices();
    const keys = Array.from({ length: 1_200 }, (_, i) => `c${i % 40}-${i}`);
    await fail(...keys);
    deployFix();

    const { code, stdout } = await lanekeeper('jobs retry invoice --status failed --yes');
    await local.runUntilIdle();

    const byGroup = (all: string[]) =>
      Array.from({ length: 40 }, (_, i) => all.filter((key) => key.startsWith(`c${i}-`)));
    expect([code, stdout]).toEqual([0, 'Retried 1,200 of 1,200 jobs.\n']);
    expect(byGroup(ran)).toEqual(byGroup(keys));
  }, 120_000);

  it('counts by error and asks, and leaves out expected failures unless --error names them', async () => {
    const { source, lanekeeper, fail } = startInvoices();
    await fail('ada-1', 'ada-card', 'bob-1');
    const answering = (answer: string) => createCli(source, async () => answer);

    const withoutTerminal = await lanekeeper('jobs retry invoice --status failed');
    const declined = await answering('n')('jobs retry invoice --status failed');
    const dryRun = await lanekeeper('jobs retry invoice --status failed --dry-run --yes');
    const cards = await answering('y')('jobs retry invoice --error card-declined --json');
    const others = await answering('y')('jobs retry invoice --error TypeError');

    expect(withoutTerminal.stderr).toMatch(
      /^invoice: 2 jobs to retry\n.*\n- The jobs have these errors: 2 with "TypeError\.\w{6}".*leaves out 1 job that your code has failed on purpose.*add --yes\n$/s,
    );
    expect([withoutTerminal.code, declined.code, dryRun.code]).toEqual([1, 1, 0]);
    expect(parseJsonLines(cards.stdout)).toMatchObject([
      {
        name: 'invoice',
        done: 1,
        left: 0,
        errors: [{ error: expect.stringMatching(/^card-declined\.\w{6}$/), count: 1 }],
      },
    ]);
    expect(others).toMatchObject({ code: 0, stdout: 'Retried 2 of 2 jobs.\n' });
  });

  it('leaves out the rest of a group after a refusal, says what is left, and exits with 1', async () => {
    const { local, source, fail, deployFix, ran } = startInvoices();
    await fail('ada-1', 'ada-2', 'ada-3', 'bob-1');
    deployFix();
    const refusing = wrapStore(source, {
      async commit([write]) {
        if (write?.key['pk'] === `job#${createJobId('invoice', 'ada-2')}`)
          throw permanent('access-denied', 'not this one');
      },
    });

    const { code, stdout } = await createCli(refusing)('jobs retry invoice --status failed --yes');
    await local.runUntilIdle();

    expect(splitLines(stdout)).toEqual([
      expect.stringMatching(/^Retried 2 of 4 jobs\. 2 are left/),
      '  ada-2  access-denied: not this one',
      '  ada-3  It must run after invoice ada-2.',
    ]);
    expect([code, ran.toSorted()]).toEqual([1, ['ada-1', 'bob-1']]);
  });

  it('ends the delays of retrying jobs, and no other waits', async () => {
    const { source, submit, see, settle } = startProject();
    await submit('retrying', 'retry');
    await submit('sleeping', 'sleep', { seller: 'bob' });

    const { stdout } = await createCli(source)('jobs retry payout --status retrying --yes');
    await settle();

    expect(stdout).toBe('Retried 1 of 1 job.\n');
    expect(await see('retrying')).toMatchObject({ generation: 2 });
  });
});

describe('a job that has saved an error', () => {
  it('stops the retry of its group', async () => {
    const { lanekeeper, fail } = startInvoices();
    await fail('ada-1', 'ada-refund', 'ada-3');

    const { code, stdout, stderr } = await lanekeeper('jobs retry invoice --status failed --yes');

    expect(stderr).toMatch(
      /leaves out 1 job .* Retry invoice ada-refund from.* also leaves out 1 later job /s,
    );
    expect([code, stdout]).toEqual([1, 'Retried 1 of 1 job.\n']);
  });

  it('needs --from, which lists the steps that run again and acts only when confirmed', async () => {
    const { local, lanekeeper, fail, ran } = startInvoices();
    await fail('ada-refund');

    const plain = await lanekeeper('jobs retry invoice ada-refund');
    const listing = await lanekeeper('jobs retry invoice ada-refund --from charge');
    const retry = await lanekeeper('jobs retry invoice ada-refund --from charge --yes');
    await local.runUntilIdle();

    expect(plain.stderr).toMatch(
      /^retry-needs-step: .* with --from set to .* use --force instead, which repeats no saved step\n$/,
    );
    expect(listing.stderr).toMatch(
      /forgets the success of the steps "charge" and "refund".*\n.*tries the failed step "ship" again/,
    );
    expect([plain.code, listing.code, retry.code, ran]).toEqual([1, 1, 0, ['charge', 'charge']]);
  });
});

it('corrects the input of a notified job only with --reuse-notifications', async () => {
  const { local, source } = startProject({ jobs: [approvedRefund] });
  await local.jobs.submit(approvedRefund, { key: 'a', input: 10 });
  await local.jobs.notify(approvedRefund, 'a', { name: 'approval', id: '1', data: null });
  await local.runUntilIdle();
  const correct = (flag: string) =>
    createCli(source)(
      `jobs retry refund a --config test/tools/cli/approval.config.ts --input 100 --yes ${flag}`,
    );

  expect(await correct('--force')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^job-notified: .*with --reuse-notifications only if/s),
  });
  expect((await correct('--reuse-notifications')).stdout).toBe('refund a: The job runs again.\n');
});

it('corrects the input of one job, unless it is invalid', async () => {
  const { local, source } = startProject({ jobs: [count] });
  const { id } = await local.jobs.submit(count, { key: 'a', input: { n: 1 } });
  await local.runUntilIdle();
  const correct = (input: string) =>
    createCli(source)(`jobs retry ${id} --config test/tools/cli/count.config.ts --input ${input}`);

  expect((await correct('{}')).stderr).toMatch(/^input-invalid: /);
  expect(await correct('{"n":3}')).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringMatching(
      /A step that had not succeeded keeps its idempotency key.*The job runs again with the new input.*Nothing has changed yet/s,
    ),
  });
  expect((await correct('{"n":3} --yes')).stdout).toBe('count a: The job runs again.\n');
  expect((await createCli(source)('jobs show count a --data')).stdout).toContain('{"n":3}');
});

const count = defineJob({
  name: 'count',
  input: v.object({ n: v.number() }),
  run: () => Promise.reject(permanent('bad', 'bad input')),
});

it('cancels all jobs of a group, and starts none of them', async () => {
  const { source, submit, see, settle } = startProject();
  for (const key of ['a', 'b']) await submit(key, 'sleep');
  await submit('other', 'sleep', { seller: 'bob' });

  const { code, stdout } = await createCli(source)('jobs cancel payout --group ada --yes');
  await settle();

  expect([code, stdout]).toEqual([0, 'Cancelled 2 of 2 jobs.\n']);
  expect(await see('b')).toMatchObject({ status: 'cancelled', generation: 0 });
  expect(await see('other')).toMatchObject({ status: 'waiting' });
});

it('shows the position of a job that waits for a limit, and says why a retry can’t start it', async () => {
  const { source, submit } = startProject();
  await submit('first', 'work', { job: transfer });
  await submit('second', 'succeed', { job: transfer, seller: 'bob' });
  await submit('third', 'succeed', { job: transfer, seller: 'cy' });

  const shown = await createCli(source)('jobs show transfer third');
  const { code, stdout } = await createCli(source)('jobs retry transfer second');

  expect(shown.stdout).toMatch(/\nposition +2 among the jobs that wait for its limit\n/);
  expect([code, stdout]).toEqual([1, expect.stringMatching(/waits for .* the limit bank/)]);
});

describe('lanekeeper jobs list', () => {
  it('leads with the key, and filters by status, error, time and group', async () => {
    const { local, lanekeeper, fail } = startInvoices();
    await fail('ada-old');
    await local.clock.advance(hours(2));
    await fail('ada-card', 'bob-1');
    await local.clock.advance(minutes(5));
    const list = async (flags: string) =>
      splitLines((await lanekeeper(`jobs list invoice ${flags}`)).stdout)
        .slice(1)
        .map((line) => line.split(' ')[0])
        .sort();

    expect(await list('--status failed --since 1h')).toEqual(['ada-card', 'bob-1']);
    expect(await list('--error TypeError')).toEqual(['ada-old', 'bob-1']);
    expect(await list('--group ada --since 1h')).toEqual(['ada-card']);
    expect(await list('--status succeeded')).toEqual([]);
    const { stdout, stderr } = await lanekeeper('jobs list invoice --limit 1 --json');
    expect(parseJsonLines(stdout)).toMatchObject([
      { name: 'invoice', key: 'bob-1', group: 'bob', error: 'TypeError' },
    ]);
    expect(stderr).toMatch(/^stopped at 1\./);
  });

  it('still lists the jobs of a name that the config no longer has', async () => {
    const { source, submit } = startProject();
    await submit('a');
    const catalog = { ...source.catalog, jobs: source.catalog.jobs.slice(1) };

    const { stdout } = await createCli({ ...source, catalog })('jobs list payout');

    expect(stdout).toMatch(/\na +ada +succeeded/);
  });
});

describe('wrong arguments', () => {
  it('takes an id in place of a key, but not the id of a job with another name', async () => {
    const { source, submit } = startProject();
    await submit('a');
    const show = (name: string) =>
      createCli(source)(`jobs show ${name} ${createJobId('payout', 'a')}`);

    expect((await show('payout')).stdout).toMatch(/\njob +payout a\n/);
    expect((await show('transfer')).stderr).toMatch(/^job-missing: .* each job's key or id\n$/);
  });

  it.each([
    ['jobs list payuot', 2, /^name-unknown: .*"payuot". Use one of payout, transfer\n$/],
    ['jobs show payuot a', 2, /Use one of payout, transfer/],
    ['jobs retry payuot --status failed', 2, /Use one of payout, transfer/],
    ['jobs retry payout --yes', 2, /pass a KEY, or a filter such as --status failed/],
    ['jobs list payout --since 1h --until 2h', 2, /no time is both since 1h and before 2h/],
    ['dead-letters list payuot', 2, /payout, transfer/],
    ['jobs list payout --status done', 2, /--status must be one of .* "done"/],
    ['jobs show payout', 2, /expected a KEY after "payout"/],
    ['jobs cancel payout a', 1, /^job-missing: there is no payout with the key "a"/],
  ])('"%s" exits with %d, and is JSON with --json', async (line, code, message) => {
    const { source } = startProject();

    const text = await runCli(line.split(' '), { source });
    const json = await runCli([...line.split(' '), '--json'], { source });

    expect(text).toEqual({ code, stdout: '', stderr: expect.stringMatching(message) });
    const { error, message: rest } = JSON.parse(json.stderr);
    expect([json.code, `${error}: ${rest}\n`]).toEqual([code, text.stderr]);
  });
});
