import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';
import * as aws from '../../../lib/aws/index.ts';
import * as telemetry from '../../../lib/core/telemetry/index.ts';
import { defineJob, defineQueue, fifoHandler, type Observer } from '../../../lib/index.ts';
import { startLocal } from '../../../lib/local/index.ts';
import type { Wrap } from '../../../lib/queues/wrap.ts';
import { loadExample } from './examples.ts';

/** Loads the example with a stand-in for Sentry. `fail` throws a new error each time. */
function prepare() {
  const thrown: Error[] = [];
  // Sentry ignores an error object that it has already captured.
  const reported = new Set<unknown>();
  const sentry = {
    init() {},
    captureException: (error: unknown) => reported.add(error),
    wrapHandler: (handler: unknown) => handler,
  };
  const { default: wrap, observe } = loadExample<{ default: Wrap; observe: Observer }>(
    'report-errors.ts',
    {
      packages: {
        '@sentry/aws-serverless': sentry,
        'lanekeeper/aws': aws,
        'lanekeeper/telemetry': telemetry,
      },
    },
  );
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());

  async function fail(): Promise<void> {
    thrown.push(new RangeError(`none left in attempt ${thrown.length + 1}`));
    throw thrown.at(-1);
  }
  function expectReportsAndLine(kind: string): void {
    expect(thrown.length).toBeGreaterThan(1);
    expect([...reported]).toEqual(thrown);
    expect(write).toHaveBeenCalledWith(expect.stringContaining(`"kind":"${kind}"`));
  }
  return { wrap, observe, fail, expectReportsAndLine };
}

describe('the observer for Sentry reports each original error once, and keeps the log lines', () => {
  it.each(['run', 'a step'])('of a job that throws in %s', async (place) => {
    const { wrap, fail, expectReportsAndLine } = prepare();
    const ship = defineJob({
      name: 'ship',
      input: z.null(),
      run: (job) => (place === 'run' ? fail() : job.step('pack', fail)),
    });
    await using local = await startLocal({ jobs: [ship], wrap });

    await local.jobs.submit(ship, { key: 'a', input: null });
    await local.runUntilIdle();

    expectReportsAndLine('job-failed');
  });

  it('of a queue', async () => {
    const { wrap, fail, expectReportsAndLine } = prepare();
    const orders = defineQueue({ name: 'orders', schema: z.null(), handle: fail });
    await using local = await startLocal({ queues: [orders], wrap });

    await local.queue(orders).send(null, { group: 'a' });
    await local.runUntilIdle();

    expectReportsAndLine('message-dead-lettered');
  });

  it('of a fifoHandler', async () => {
    const { observe, fail, expectReportsAndLine } = prepare();
    const handler = fifoHandler({ schema: z.null(), observe, handle: fail });
    await using local = await startLocal({ handlers: { 'orders.fifo': handler } });

    await local.queue('orders.fifo').send(null, { group: 'a' });
    await local.runUntilIdle();

    expectReportsAndLine('message-failed');
  });
});
