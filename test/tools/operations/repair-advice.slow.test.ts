// An operator may read nothing but what the program prints. So each advice must say what it repeats or keeps.

import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { defineJob, hours, isFailure, permanent } from '../../../lib/index.ts';
import { previewJobAction } from '../../../lib/tools/operations/jobs/actions/preview.ts';
import { createCli } from '../../support/cli.ts';
import { payout, secret, startProject, toWords, transfer } from './project.ts';

function start(settings?: Parameters<typeof startProject>[0]) {
  const project = startProject(settings);
  /** Runs a command, answers no to its question, and returns all that it has printed. */
  async function lanekeeper(line: string) {
    const { code, stdout, stderr } = await createCli(project.source, async () => 'n')(line);
    await project.settle();
    return { code, text: stdout + stderr };
  }
  return { ...project, lanekeeper };
}

const failingInput = { seller: 'ada', plan: 'fail', iban: secret } as const;

describe('the advice to use a new key', () => {
  const inSafeOrder =
    /repeats every step.* cancel the old job.* wait for any consumer that cleans up.* then undo the rest/;

  it.each([
    ['job-unfinished', 'sleep', { from: 'reserve' }],
    ['job-key-conflict', 'fail', { input: { ...failingInput, seller: 'bob' } }],
  ] as const)('puts the cancel before the undoing in %s', async (code, plan, settings) => {
    const { local, submit } = start();
    await submit('a', plan);

    await expect(local.jobs.retry(payout, 'a', settings)).rejects.toMatchObject({
      code,
      message: expect.stringMatching(inSafeOrder),
    });
  });

  it('leaves that order to the guide in step-missing, whose usual cause is a mistyped name', async () => {
    const { local, submit } = start();
    await submit('a', 'fail');

    await expect(local.jobs.retry(payout, 'a', { from: 'pay' })).rejects.toMatchObject({
      code: 'step-missing',
      message: expect.stringMatching(
        /Correct the name if it is mistyped\. If the step was never saved, .* if its request took effect and somebody has undone that, .* needs a new key, which repeats every step\. In that case, first read \S+#replace-a-job/,
      ),
    });
  });

  it('comes after the advice to retry, if the key of a failed job is submitted again', async () => {
    const { source, submit } = start();
    await submit('a', 'fail');

    const action = { kind: 'submit', name: 'payout', key: 'a', input: failingInput } as const;
    const text = toWords((await previewJobAction(source, action)).effects[0]);

    expect(text).toMatch(/retry that job, which then continues after its saved steps.* new key/);
    expect(text).toMatch(inSafeOrder);
  });

  it('sends the operator of a child to its parent, which would never hear of the new job', async () => {
    const { local, submit } = start();
    await submit('slow', 'work', { job: transfer, seller: 'bob' });
    await submit('a', 'delegate');

    await expect(local.jobs.retry(transfer, 'of-a', { from: 'call' })).rejects.toThrow(
      // Unless the old child is cancelled, a later bulk retry would do its work too.
      'cancel and replace the parent instead. Otherwise, the old job must be cancelled before',
    );
  });

  it("names no cancel for a job that can't be cancelled", async () => {
    const { local, submit } = start();
    await submit('a');

    await expect(local.jobs.retry(payout, 'a')).rejects.toThrow(
      /repeats every step, including those that the old job has done$/,
    );
  });
});

describe('a cancelled child', () => {
  async function cancelChild() {
    const project = start();
    await project.submit('slow', 'work', { job: transfer, seller: 'bob' });
    await project.submit('a', 'delegate');
    await project.lanekeeper('jobs cancel transfer of-a --yes');
    return project;
  }

  it('is advised --from wherever it is advised --force', async () => {
    const { local, lanekeeper } = await cancelChild();

    expect((await lanekeeper('jobs retry transfer of-a')).text).toMatch(
      /--force.*pass the first undone step to --from/,
    );
    expect((await lanekeeper('jobs show payout a')).text).toMatch(
      /--force.*\n.*use --from with the first undone step/,
    );
    await expect(local.jobs.retry(transfer, 'of-a')).rejects.toThrow(/force: true.*"from"/);
  });

  it('runs again by force only after a warning and a confirmation', async () => {
    const { lanekeeper, getStatus } = await cancelChild();

    const { code, text } = await lanekeeper('jobs retry transfer of-a --force');
    expect(text).toContain("consumers may have cleaned up after this job's cancellation");
    expect([code, await getStatus('of-a', transfer)]).toEqual([1, 'cancelled']);
    await lanekeeper('jobs retry transfer of-a --force --yes');

    expect(await getStatus('of-a', transfer)).toBe('waiting');
  });

  it('is advised --from in that warning if it has saved a step', async () => {
    const child = defineJob({
      name: 'child',
      input: v.null(),
      async run(job) {
        await job.step('charge', () => {});
        await job.sleep('cool-off', hours(1));
      },
    });
    const parent = defineJob({
      name: 'parent',
      input: v.null(),
      uses: [child],
      run: (job) => job.call('call', child, { key: 'a', input: null }),
    });
    const { local, lanekeeper, settle } = start({ jobs: [parent, child] });
    await local.jobs.submit(parent, { key: 'a', input: null });
    await settle();
    await lanekeeper('jobs cancel child a --yes');

    const { text } = await lanekeeper('jobs retry child a --force');

    expect(text).toMatch(/consumers may have cleaned up.*\n.*"charge" is saved.*use --from/);
  });
});

describe('a retry', () => {
  it.each(['a --from reserve', 'a --dry-run', '--error iban-rejected'])(
    'of "%s" warns of old notifications only if there are any',
    async (selection) => {
      const { local, lanekeeper, submit } = start();
      await submit('a', 'fail');
      const preview = async () => (await lanekeeper(`jobs retry payout ${selection}`)).text;
      expect(await preview()).not.toContain('notifications');

      await local.jobs.retry(payout, 'a');
      await local.jobs.notify(payout, 'a', { name: 'confirmation', id: '1', data: 'paid' });
      await local.runUntilIdle();

      expect(await preview()).toMatch(
        /receives its old notifications again.*no longer apply.*refunded payment/,
      );
    },
  );

  it('asks nothing if it is a plain retry of one job', async () => {
    const { lanekeeper, submit } = start();
    await submit('a', 'fail');

    expect(await lanekeeper('jobs retry payout a')).toEqual({
      code: 0,
      text: 'payout a: The job runs again.\n',
    });
  });

  it.each([
    ['--force --yes', 'cancelled'],
    ['--force --dry-run', 'running'],
  ])('with %s says that it only completes a cancel, and exits with 1', async (flags, status) => {
    const { lanekeeper, submit, getStatus } = start();
    await submit('a', 'work');
    await lanekeeper('jobs cancel payout a --yes');

    const { code, text } = await lanekeeper(`jobs retry payout a ${flags}`);

    expect(text).toContain("The job ends as cancelled, and doesn't run again.");
    expect([code, await getStatus('a')]).toEqual([1, status]);
  });
});

it('says before a cancel of many jobs that it is final, and how to stop for now', async () => {
  const { lanekeeper, submit } = start();
  await submit('a', 'sleep');

  const { text } = await lanekeeper('jobs cancel payout --group ada');

  expect(text).toMatch(/is final.*\n.*your consumers.*\n.*queues pause/);
});

it('says before a cancel of many children that a child can still be retried', async () => {
  const { lanekeeper, submit } = start();
  await submit('slow', 'work', { job: transfer, seller: 'bob' });
  await submit('a', 'delegate');

  const { text } = await lanekeeper('jobs cancel transfer --group ada');

  expect(text).toMatch(/is final.*unless it is another job's child/);
});

it('says before the erasure of a failed job to cancel it first', async () => {
  const { lanekeeper, submit } = start();
  await submit('failed', 'fail', { job: transfer });
  await submit('succeeded', 'succeed', { job: transfer });
  const preview = async (key: string) =>
    (await lanekeeper(`jobs erase transfer ${key} --reason request --dry-run`)).text;

  expect(await preview('failed')).toContain('cancel this job first and let that consumer finish');
  expect(await preview('succeeded')).not.toContain('cancel');
  expect((await lanekeeper('jobs erase transfer failed --reason request --yes')).text).toContain(
    'undone by hand',
  );
});

it('keeps the advice of child-failed short enough for a parent to catch and save it 100 times', async () => {
  const child = defineJob({
    name: 'child',
    input: v.null(),
    run: () => Promise.reject(permanent('no', 'no')),
  });
  const parent = defineJob({
    name: 'parent',
    input: v.null(),
    uses: [child],
    async run(job) {
      for (let n = 0; n < 100; n++)
        await job.call(`${n}`, child, { input: null }).catch((error) => {
          if (!isFailure(error, 'child-failed')) throw error;
        });
    },
  });
  const { local } = startProject({ jobs: [parent, child] });

  await local.jobs.submit(parent, { key: 'a', input: null });
  await local.runUntilIdle();

  expect(await local.jobs.get(parent, 'a')).toMatchObject({ status: 'succeeded' });
});
