import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import type { FifoHandlerSettings } from '../../lib/batch/fifo-handler.ts';
import { createJobs, defineJob, fifoHandler } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { subscribeHandler } from '../support/consumers.ts';

const job = (name: string) => defineJob({ name, input: v.object({}), run: async () => {} });

describe('a mistake that types would have caught', () => {
  it('is refused: a handler without a handle function', () => {
    const settings = { parse: (text: string) => text } as unknown as FifoHandlerSettings<string>;

    expect(() => fifoHandler(settings)).toThrow(
      '"handle" to process one message at a time, or "handleBatch"',
    );
    expect(() => fifoHandler({ parse: String, handle: 'ship' as never })).toThrow(
      '"handle" must be a function, got string',
    );
  });

  it('is refused: a fault that could never be triggered', async () => {
    await using local = await startLocal({ jobs: [job('known')] });

    expect(() => local.faults.crash({ at: 'finish' as 'claim', when: 'before' })).toThrow(
      expect.objectContaining({ code: 'fault-invalid' }),
    );
  });

  it('is refused: submitting a job that was not started', async () => {
    await using local = await startLocal({ jobs: [job('known')] });
    const request = { key: 'a', input: {} };
    const message = 'job "other" was not started. Add it to the jobs of startLocal';

    await expect(local.jobs.submit(job('other'), request)).rejects.toThrow(message);
    await expect(local.jobs.submitMany(job('other'), [request])).rejects.toThrow(message);
  });

  it('is named when the local environment is stuck: a job without a worker', async () => {
    await using local = await startLocal({ jobs: [job('known')] });
    await createJobs(local.backend).submit(job('other'), { key: 'a', input: {} });

    const result = await local.runUntilIdle();

    expect(result).toMatchObject({
      kind: 'timed-out',
      waiting: expect.arrayContaining([expect.stringContaining('no worker for "other"')]),
    });
  });

  it('is refused: two local queues with the same name', async () => {
    const createHandler = () => fifoHandler({ parse: (text) => text, handle: async () => {} });

    const starting = startLocal({
      consumers: [subscribeHandler('orders', createHandler)],
      handlers: { 'orders.fifo': createHandler() },
    });

    await expect(starting).rejects.toMatchObject({
      code: 'queue-name-twice',
      // Renaming the deployed queue would delete its messages.
      message: expect.stringContaining("Rename the one that isn't deployed yet"),
    });
  });
});
