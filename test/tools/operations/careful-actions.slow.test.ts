import { defineJob, defineQueue } from 'lanekeeper';
import { expect, it, vi } from 'vitest';
import * as z from 'zod';
import { createEngine } from '../../../lib/jobs/engine/create-engine.ts';
import { noteJobName } from '../../../lib/jobs/outbox/undeployed-jobs.ts';
import { retryJobs } from '../../../lib/tools/operations/declarations/jobs.ts';
import { readJobs } from '../../../lib/tools/operations/jobs/list.ts';
import { previewSending, sendMessage } from '../../../lib/tools/operations/queues/send.ts';
import { formatText } from '../../../lib/tools/operations/text.ts';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';

const invoice = defineJob({
  name: 'invoice',
  input: z.null(),
  retry: { maxAttempts: 1 },
  run: () => Promise.reject(new Error('no address for ada@example.com')),
});

it("keeps the errors' messages out of the preview of a script", async () => {
  const started = startLocalSource({ jobs: [invoice] });
  await using local = started.local;
  await local.jobs.submit(invoice, { key: 'a', input: null });
  await local.runUntilIdle();
  async function preview(caller: 'terminal' | 'script'): Promise<string> {
    const input = { status: 'failed', includeHandled: false } as const;
    const { effects } = await retryJobs.preview(started.source, input, { caller });
    return effects.map(formatText).join(' ');
  }

  expect(await preview('terminal')).toContain('ada@example.com');
  expect(await preview('script')).not.toContain('ada@example.com');
});

it('says that the list of all jobs leaves out a name that is no longer in the config', async () => {
  const started = startLocalSource({ jobs: [invoice] });
  await using local = started.local;
  await local.jobs.submit(invoice, { key: 'a', input: null });
  await noteJobName(createEngine(local.backend), 'invoice');
  const source = { ...started.source, catalog: { jobs: [], queues: [] } };

  const { incomplete } = await readJobs(source);

  expect(incomplete.map(formatText)).toEqual([expect.stringContaining('own lists: invoice')]);
});

it('delivers one message if the request to send it is repeated', async () => {
  const bodies: number[] = [];
  const orders = defineQueue({
    name: 'orders',
    schema: z.number(),
    handle: async ({ body }) => void bodies.push(body),
  });
  const started = startLocalSource({ queues: [orders] });
  await using local = started.local;
  const [request, call] = [
    { queue: 'orders', group: 'a', body: '7' },
    { caller: 'console' },
  ] as const;
  const { pins } = await previewSending(started.source, request, call);

  for (const _ of [1, 2]) await sendMessage(started.source, { ...request, ...pins }, call);
  await local.runUntilIdle();

  expect(bodies).toEqual([7]);
});

it('reads a queue only once to send a message from the command line', async () => {
  const orders = defineQueue({ name: 'orders', schema: z.number(), async handle() {} });
  const started = startLocalSource({ queues: [orders] });
  await using local = started.local;
  const describe = vi.fn(started.source.queues.describe);
  const run = createCli({ ...started.source, queues: { ...started.source.queues, describe } });

  expect(await run('queues send orders 7 --group a')).toMatchObject({ code: 0 });
  await local.runUntilIdle();

  expect(describe).toHaveBeenCalledTimes(1);
});
