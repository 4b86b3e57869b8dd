import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import { days, defineJob, seconds } from '../../../lib/index.ts';
import { runCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

const nap = defineJob({
  name: 'nap',
  input: v.string(),
  group: (group) => group,
  run: (job) => job.sleep('nap', days(1)),
});

/** Runs `jobs cancel` on one waiting job in each of the groups `a` and `b`, whose keys are also `a` and `b`. */
async function cancel(args: readonly string[]) {
  const { local, source } = startLocalSource({ jobs: [nap] });
  onTestFinished(() => local[Symbol.asyncDispose]());
  for (const key of ['a', 'b']) await local.jobs.submit(nap, { key, input: key });
  await local.clock.advance(seconds(5));
  const { code, stderr } = await runCli(['jobs', 'cancel', 'nap', '--yes', ...args], { source });
  const jobs = await Promise.all(['a', 'b'].map((key) => local.jobs.get(nap, key)));
  const cancelled = jobs.flatMap((job) => (job?.status === 'cancelled' ? job.key : []));
  return { code, stderr, cancelled };
}

describe('a command', () => {
  it.each([
    [
      ['--group', 'a', '--group=b'],
      '--group can have only one value, got --group "a" and --group "b"',
    ],
    [['a', '--force', '--no-force'], '--force can have only one value, got --force and --no-force'],
    [['a', '--dry-run', '--no-dry-run'], '--dry-run can have only one value'],
    [['a', '--stack', 'shop', '--stack', 'staging'], '--stack can have only one value'],
    [['--status', 'waiting', '--group', ''], '--group needs a value, got ""'],
    [['--status', 'waiting', '--error='], '--error needs a value, got ""'],
    [['a', '--stack', ''], '--stack needs a value, got ""'],
    [['a', '--region', ''], '--region needs a value, got ""'],
  ])('refuses %j, and changes nothing', async (args, message) => {
    expect(await cancel(args)).toEqual({
      code: 2,
      stderr: expect.stringContaining(message),
      cancelled: [],
    });
  });

  it.each([
    [['--status', 'waiting', '--group', 'a', '--group=a']],
    [['a', '--yes']],
    [['a', '--reason', '']],
  ])('accepts the harmless %j', async (args) => {
    expect(await cancel(args)).toMatchObject({ code: 0, cancelled: ['a'] });
  });

  it("doesn't take an empty job key for a missing one", async () => {
    expect(await cancel(['', '--status', 'waiting'])).toMatchObject({ code: 2, cancelled: [] });
  });
});
