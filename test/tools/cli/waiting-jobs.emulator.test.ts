import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createCliDeployment, createWaitingJob, readJobRow } from './deployment.ts';

const notifyFlags = [
  `--config=${resolve('test/tools/cli/order-config.ts')}`,
  '--name=approval',
  '--id=review-1',
  '--data={"approved":true}',
];

async function setUp() {
  const { backend, lanekeeper } = await createCliDeployment({ order: 'defaults' });
  const id = await createWaitingJob(backend, 'order-1');
  return {
    id,
    lanekeeper,
    readRow: () => readJobRow(backend, id),
    show: async (...flags: string[]) => (await lanekeeper('jobs', 'show', id, ...flags)).stdout,
    notify(...args: string[]) {
      // An option can have only one value, so a test's own flag replaces the usual one.
      const given = args.map((arg) => arg.split('=')[0]);
      const usual = notifyFlags.filter((flag) => !given.includes(flag.split('=')[0]));
      return lanekeeper('jobs', 'notify', ...usual, ...args);
    },
  };
}

describe('a waiting job', () => {
  it('is listed and shown with what it waits for', async () => {
    const { lanekeeper, show } = await setUp();

    const { stdout } = await lanekeeper('jobs', 'list', 'order', '--status', 'waiting');

    expect(stdout).toMatch(/order-1 .* Waits for the notification "approval", 2 days left/);
    expect(await show()).toMatch(
      /charge +done +step, saved by attempt 1\n.*approval +open +notification, times out \d/,
    );
  });

  it('shows the data of steps and notifications only with --data', async () => {
    const { id, show, notify } = await setUp();
    await notify(id);

    for (const flags of [[], ['--json']]) {
      expect(await show(...flags)).not.toMatch(/payment-7|approved/);
      expect(await show(...flags, '--data')).toMatch(/payment-7.*approved|approved.*payment-7/s);
    }
  });

  it('goes on waiting after a retry', async () => {
    const { id, lanekeeper, readRow } = await setUp();
    const before = await readRow();

    expect(await lanekeeper('jobs', 'retry', id, '--force')).toMatchObject({ code: 1 });

    expect(await readRow()).toEqual(before);
  });
});

describe('lanekeeper jobs notify', () => {
  it('wakes the job, and accepts an id once', async () => {
    const { id, notify, show } = await setUp();

    expect(await notify('order', 'order-1')).toMatchObject({
      code: 0,
      stdout: 'order order-1: The job has the notification.\n',
    });
    expect(JSON.parse((await notify(id, '--json')).stdout)).toMatchObject({
      key: 'order-1',
      kind: 'unchanged',
    });
    expect(await show()).toMatch(/\nstatus +queued/);
  });

  it.each([
    ['order order-1 --dry-run', 0, /\(dry run\):\n(- .+\n)*- The job is waiting for "approval"/],
    ['order order-1 --data={"approved":1}', 1, /^notification-invalid: .*approved/],
    ['order order-1 --name=aproval', 1, /^notification-unknown: .*"aproval"/],
    ['order order-2', 1, /^job-missing: there is no order with the key "order-2"/],
    ['invoice order-1', 2, /^name-unknown: there is no job named "invoice"/],
  ])('changes nothing for "%s"', async (args, expectedCode, message) => {
    const { notify, readRow } = await setUp();
    const rowBefore = await readRow();

    const { code, stdout, stderr } = await notify(...args.split(' '));

    expect(stdout + stderr).toMatch(message);
    expect(code).toBe(expectedCode);
    expect(await readRow()).toEqual(rowBefore);
  });

  it('fails for a job that has ended', async () => {
    const { id, lanekeeper, notify, show } = await setUp();
    await lanekeeper('jobs', 'cancel', id, '--yes');

    expect(await notify(id)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^order order-1: The job has already/),
    });
    expect(await show()).toContain('still open when the job finished');
  });
});
