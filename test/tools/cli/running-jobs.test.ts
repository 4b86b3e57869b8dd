// What `jobs cancel` and `jobs retry` tell an operator about a job that is running, or that starts during the question.

import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { defineJob, hours, minutes } from '../../../lib/index.ts';
import { createCli } from '../../support/cli.ts';
import { payout, startProject } from '../operations/project.ts';

describe('the warning that the code of a running job can overlap with the next job', () => {
  it.each([
    'jobs cancel payout a --force --dry-run',
    'jobs retry payout a --force --dry-run',
    'jobs cancel --help',
    'jobs retry --help',
  ])('is printed by %s, and covers code that ignores the signal', async (line) => {
    const { source, submit } = startProject();
    await submit('a', 'work');

    const { stdout } = await createCli(source)(line);

    expect(stdout.replaceAll('\n', ' ')).toMatch(
      /30 seconds to fire, and code that ignores the signal runs even longer.* overlap .* next job of the same group or limit/,
    );
  });
});

describe('a forced retry of a running job', () => {
  const line = 'jobs retry payout a --force';

  it.each([
    ['leaves the job with its worker after a no', 'n', 1],
    ['restarts the job after a yes', 'y', 0],
  ])('asks first, and %s', async (_, answer, exitCode) => {
    const { source, submit, see } = startProject();
    await submit('a', 'work');
    const ask = vi.fn(async (_question: string) => answer);

    const { code, stderr } = await createCli(source, ask)(line);

    expect(ask.mock.calls).toEqual([['Retry payout a by force? [y/N] ']]);
    expect(stderr).toContain('The job is taken away from its worker');
    const isRestarted = (await see('a')).generation > 1;
    expect([code, isRestarted]).toEqual([exitCode, answer === 'y']);
  });

  it.each([
    ['y', 'cancelled'],
    ['n', 'running'],
  ])(
    'also asks if it only completes a cancellation, and obeys the answer %s',
    async (answer, status) => {
      const { source, submit, see, local } = startProject();
      await submit('a', 'work');
      await local.jobs.cancel(payout, 'a');

      const { stderr, code } = await createCli(source, async () => answer)(line);

      expect(stderr).toMatch(/The job ends as cancelled.* ignores the signal runs even longer/);
      expect([code, (await see('a')).status]).toEqual([1, status]);
    },
  );

  it('needs --yes in a script', async () => {
    const { source, submit, see } = startProject();
    await submit('a', 'work');

    expect(await createCli(source)(line)).toMatchObject({ code: 1, stdout: '' });
    expect(await see('a')).toMatchObject({ status: 'running', generation: 1 });
    expect(await createCli(source)(`${line} --yes`)).toMatchObject({ code: 0 });
  });

  it('spares a new attempt that somebody else has started during the question', async () => {
    const { source, submit, see, local } = startProject();
    await submit('a', 'work');
    const ask = async () => {
      await local.jobs.retry(payout, 'a', { force: true });
      await local.clock.advance(minutes(2));
      expect(await see('a')).toMatchObject({ status: 'running', generation: 3 });
      return 'y';
    };

    const { code, stdout } = await createCli(source, ask)(line);

    expect([code, stdout]).toEqual([1, expect.stringContaining('it is running again')]);
    expect(await see('a')).toMatchObject({ status: 'running', generation: 3 });
  });
});

it('warns in the help of jobs retry that a failed request can take effect twice', async () => {
  const { stdout } = await createCli(startProject().source)('jobs retry --help');

  expect(stdout).toContain("may have forgotten the request's idempotency key");
});

describe('the result of jobs cancel', () => {
  const saved = `The job's step "reserve" is saved, and the cancellation itself doesn't undo that work.`;

  it.each([
    ['is sleeping', 'sleep', `The job is cancelled. ${saved}\n`],
    ['is still running', 'work', `may still do more work, or even succeed. ${saved} To cancel`],
  ] as const)(
    'names the step of a job that has started during the question and %s',
    async (_, plan, result) => {
      const { source, submit, local } = startProject();
      await submit('a', plan, { startAt: new Date(local.clock.now() + minutes(1)) });
      const ask = () => local.clock.advance(minutes(3)).then(() => 'y');

      const { code, stdout, stderr } = await createCli(source, ask)('jobs cancel payout a');

      expect(stderr).not.toContain('reserve');
      expect([code, stdout]).toEqual([0, expect.stringContaining(result)]);
    },
  );

  it.each([
    ['work', true],
    ['sleep', false],
  ] as const)('warns after --force only if the job was running: %s', async (plan, warns) => {
    const { source, submit, local } = startProject();
    await submit('a', plan, { startAt: new Date(local.clock.now() + minutes(1)) });
    const ask = () => local.clock.advance(minutes(3)).then(() => 'y');

    const { stdout } = await createCli(source, ask)('jobs cancel payout a --force');

    expect(stdout).toContain('The job is cancelled.');
    expect(stdout.includes('its code may still do more work')).toBe(warns);
  });

  it('also names the latest steps, which the preview only counts', async () => {
    const order = defineJob({
      name: 'order',
      input: v.null(),
      async run(job) {
        for (const name of ['check', 'price', 'reserve', 'pack', 'charge'])
          await job.step(name, () => null);
        await job.sleep('cool-off', hours(3));
      },
    });
    const { source, local, settle } = startProject({ jobs: [order] });
    await local.jobs.submit(order, { key: 'a', input: null });
    await settle();

    const { stdout, stderr } = await createCli(source)('jobs cancel order a --yes');

    expect(stderr).toContain('and 2 more are saved');
    expect(stdout).toContain('"charge"');
  });
});

describe('a cancellation of many jobs', () => {
  it('says how many of them were running, and may still succeed', async () => {
    const { source, submit } = startProject();
    for (const key of ['a', 'b']) await submit(key, 'work');

    const { stdout } = await createCli(source)('jobs cancel payout --group ada --yes');

    expect(stdout).toBe(
      'Cancelled 2 of 2 jobs. That includes 1 running job that was only asked to stop, and may still succeed.\n',
    );
  });
});
