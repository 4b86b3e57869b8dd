import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { JobId } from '../../../lib/core/ids.ts';
import { createJobs, defineJob } from '../../../lib/index.ts';
import { reconcileStoredJob } from '../../aws/support/job-message-record.ts';
import { deploymentEnv, parseJsonLines, runCli, splitLines } from '../../support/cli.ts';
import {
  createCliDeployment,
  createFailedJob,
  createSucceededJob,
  readJobRow,
} from './deployment.ts';

const { backend, settings, lanekeeper } = await createCliDeployment();

/** Creates a deployment with two jobs whose events the target has rejected. */
async function createBacklog() {
  const deployment = await createCliDeployment();
  const { backend } = deployment;
  const reject = (id: JobId) =>
    reconcileStoredJob(backend, id, { kind: 'refused', reason: 'too large' });
  const older = await reject(await createFailedJob(backend, 'older'));
  await reject(await createSucceededJob(backend, 'newer'));
  const list = async (...flags: string[]) =>
    (await deployment.lanekeeper('outbox', 'list', ...flags)).stdout;
  return { ...deployment, reject, older, list };
}

describe('lanekeeper outbox list', () => {
  it('leaves out the events that were published, or that the relay is about to publish', async () => {
    await reconcileStoredJob(backend, await createSucceededJob(backend, 'published'));
    await createSucceededJob(backend, 'pending');

    const { code, stdout } = await lanekeeper('outbox', 'list');

    expect([code, stdout]).toEqual([
      0,
      'No event waits for a retry. This leaves out new events that lanekeeper has not tried to publish yet.\n',
    ]);
  });

  it('lists the events that were not accepted, oldest first, up to the limit', async () => {
    const { lanekeeper, list } = await createBacklog();

    const limited = await lanekeeper('outbox', 'list', '--limit', '1', '--json');

    expect(splitLines(await list())).toEqual([
      expect.stringMatching(/^NAME +KEY +EVENT +SINCE +NEXT TRY +ERROR$/),
      expect.stringMatching(/^count +older +count.failed .* too large$/),
      expect.stringMatching(/^count +newer +count.succeeded /),
    ]);
    expect(parseJsonLines(limited.stdout)).toHaveLength(1);
    expect(limited.stderr).toContain('stopped at 1.');
  });

  it('still lists the event of a job that was retried', async () => {
    const { lanekeeper, reject, older, list } = await createBacklog();
    await lanekeeper('jobs', 'retry', older);
    await reject(older);

    expect(await list()).toContain('older');
  });
});

describe('lanekeeper outbox retry', () => {
  it('publishes the backlog, and gives its jobs their expiry', async () => {
    const { backend, lanekeeper, older, list } = await createBacklog();

    const dryRun = await lanekeeper('outbox', 'retry', '--dry-run');
    const { code, stdout } = await lanekeeper('outbox', 'retry');

    expect(dryRun.stdout).toContain('(dry run):\n- This publishes 2 late events of 2 jobs');
    expect([code, stdout]).toEqual([
      0,
      'Published 2 of 2 late events, so none of them still waits.\n',
    ]);
    expect(await list('--json')).toBe('');
    expect(await readJobRow(backend, older)).toMatchObject({
      published: 1,
      ttl: expect.any(Number),
    });
  });

  it('says why events are still not accepted, and exits with 1', async () => {
    const { settings, list } = await createBacklog();
    const targets = { events: settings.targets?.['events']?.replace('.fifo', '-gone.fifo') ?? '' };
    const env = { ...deploymentEnv({ ...settings, targets }), LANEKEEPER_JOBS: '{}' };

    const { code, stdout } = await runCli(['outbox', 'retry'], { env });

    expect(stdout).toMatch(/^Published 0 of 2 late events, so 2 still wait\. The first error was /);
    expect(code).toBe(1);
    expect(await list()).toContain('older');
  });
});

describe('lanekeeper outbox drop', () => {
  it('drops a rejected event once, and leaves the others', async () => {
    const { backend, lanekeeper, older, list } = await createBacklog();

    const dryRun = await lanekeeper('outbox', 'drop', 'count', 'older', '--dry-run');
    const first = await lanekeeper('outbox', 'drop', 'count', 'older', '--yes');
    const second = await lanekeeper('outbox', 'drop', 'count', 'older', '--json', '--yes');

    expect(dryRun).toMatchObject({
      code: 0,
      stdout: [
        'count older (dry run):\n',
        `- lanekeeper stops trying to publish the job's event "count.failed", so your consumers don't receive it now. The event stays in the job's row, so a replay can still send it.\n`,
        '- If the job publishes another event later, consumers see a gap before it. A consumer that is set to block at a gap, with "onGap", then stops at that later event.\n',
        '- The last attempt to publish the event failed with "too large".\n',
      ].join(''),
    });
    expect(first).toMatchObject({
      code: 0,
      stdout: 'count older: Dropped the event "count.failed".\n',
    });
    expect(parseJsonLines(second.stdout)).toMatchObject([{ kind: 'unchanged', key: 'older' }]);
    expect(parseJsonLines(await list('--json'))).toMatchObject([{ name: 'count', key: 'newer' }]);
    expect(await readJobRow(backend, older)).toMatchObject({ status: 'failed', published: 1 });
  });

  it('lets a group go on, with the command that "jobs show" gives for the job behind the event', async () => {
    const { backend, lanekeeper } = await createCliDeployment();
    const job = defineJob({ name: 'count', input: v.null(), group: () => 'G', async run() {} });
    const jobs = createJobs(backend);
    const first = await jobs.submit(job, { key: 'first', input: null });
    const second = await jobs.submit(job, { key: 'second', input: null });
    await jobs.cancel(job, 'first');
    await reconcileStoredJob(backend, first.id, { kind: 'refused', reason: 'too large' });

    const { stdout } = await lanekeeper('jobs', 'show', second.id);
    const [, command = ''] = /"lanekeeper (outbox drop count first)/.exec(stdout) ?? [];
    expect(await lanekeeper(...command.split(' '), '--yes')).toMatchObject({ code: 0 });
    await reconcileStoredJob(backend, first.id, { kind: 'refused', reason: 'too large' });

    expect(stdout).toMatch(/^The job waits in the group G, behind count first.* "too large"/);
    expect(await jobs.get(job, 'second')).toMatchObject({ status: 'queued' });
  });
});

describe('lanekeeper outbox replay', () => {
  it('publishes the events of a group or a job again, and only counts them in a dry run', async () => {
    const group = await reconcileStoredJob(backend, await createSucceededJob(backend, 'one'));
    await reconcileStoredJob(backend, await createSucceededJob(backend, 'two'));

    const dryRun = await lanekeeper('outbox', 'replay', '--group', group, '--dry-run');
    const byJob = await lanekeeper(
      'outbox',
      'replay',
      'count',
      'two',
      '--as',
      'fix',
      '--for',
      'mail',
      '--yes',
    );
    const byGroup = await lanekeeper('outbox', 'replay', '--group', group, '--json', '--yes');

    expect(dryRun).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(
        /^replay \(dry run\):\n(- .+\n)+- This publishes 1 event from 1 job again, .*\n- .+\n$/,
      ),
    });
    expect(byJob).toMatchObject({ code: 0, stdout: 'Sent 1 of 1 event from 1 job.\n' });
    expect(byJob.stderr).toContain(
      '"mail" in --for can\'t be checked, because this deployment doesn\'t list its consumers',
    );
    expect(parseJsonLines(byGroup.stdout)).toMatchObject([
      { events: 1, sent: 1, unsent: [], dryRun: false },
    ]);
  });

  it('refuses a name in --for that is no consumer of the deployment', async () => {
    await reconcileStoredJob(backend, await createSucceededJob(backend, 'three'));
    const targets = { ...settings.targets, 'consumer-mail': 'https://sqs.example/1/mail.fifo' };
    const env = deploymentEnv({ ...settings, targets });
    const replayFor = (names: string) =>
      runCli(['outbox', 'replay', 'count', 'three', '--for', names, '--yes'], { env });

    const misspelled = await replayFor('mail,mial');
    const known = await replayFor('mail');

    expect(misspelled).toMatchObject({ code: 2, stdout: '' });
    expect(misspelled.stderr).toContain('there is no consumer named "mial". Use one of mail');
    expect(known).toEqual({
      code: 0,
      stdout: 'Sent 1 of 1 event from 1 job.\n',
      stderr: expect.stringMatching(
        /^replay:\n- .+\n- .* all consumers except "mail" to skip .*\n- A consumer skips .*\n$/,
      ),
    });
  });

  it.each([
    ['no filter', [], /^replay-invalid: a replay needs a job, a group or a start time/],
    ['a time without a zone', ['--since', '2026-12-01'], /^usage-wrong: .*"2026-12-01"/],
  ])('exits with 2 for %s', async (_, args, message) => {
    const { code, stdout, stderr } = await lanekeeper('outbox', 'replay', ...args);

    expect(stderr).toMatch(message);
    expect([code, stdout]).toEqual([2, '']);
  });
});
