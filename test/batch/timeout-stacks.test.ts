// The first stack trace that a process reads makes Node.js parse the bundle's source map. With Lambda's share of a
// core, that can take longer than the time that is left after a timeout.

import { afterEach, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { defineJob, defineQueue, fifoHandler, minutes } from '../../lib/index.ts';
import { startLocal } from '../../lib/local/index.ts';
import { recordDefaultLog } from '../support/default-log.ts';
import { hang } from '../support/worker.ts';

const { prepareStackTrace } = Error;

afterEach(() => {
  Error.prepareStackTrace = prepareStackTrace;
});

it.each(['fifoHandler', 'queue', 'job'])(
  'the timeout of a %s that ignores its signal reads no stack trace',
  async (kind) => {
    const { lines, observe } = recordDefaultLog();
    const queue = defineQueue({ name: 'orders', parse: String, handle: hang });
    const job = defineJob({ name: 'report', input: z.null(), run: hang });
    const handlers = { 'plain.fifo': fifoHandler({ parse: String, handle: hang }) };
    await using local = await startLocal({ queues: [queue], jobs: [job], handlers, observe });
    if (kind === 'job') await local.jobs.submit(job, { key: 'a', input: null });
    else await local.queue(kind === 'queue' ? queue : 'plain.fifo').send('a', { group: 'ada' });
    // V8 calls this function when an error's `stack` is first read.
    const formatStack = vi.fn((error: Error) => error.message);
    Error.prepareStackTrace = formatStack;

    await local.clock.advance(minutes(1));

    expect(lines).toContainEqual(expect.objectContaining({ code: 'timed-out' }));
    expect(formatStack).not.toHaveBeenCalled();
  },
);
