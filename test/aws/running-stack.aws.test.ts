import { expect, it } from 'vitest';
import * as z from 'zod';
import { parseGroupId } from '../../lib/core/ids.ts';
import { defineJob, defineQueue, permanent } from '../../lib/index.ts';
import { readOverview } from '../../lib/tools/operations/overview.ts';
import { formatText } from '../../lib/tools/operations/text.ts';
import { runCli, withoutPreview } from '../support/cli.ts';
import { startRunningStack } from './support/running-stack.ts';

const greet = defineJob({
  name: 'greet',
  input: z.object({}),
  group: () => 'ada',
  run: async (job) => job.complete({}),
});
const mails = defineQueue({
  name: 'mails',
  fifo: false,
  schema: z.object({}),
  handle: () => Promise.reject(permanent('bounced', 'no such address')),
});

it('shows the dead letter of a standard queue in the overview and in "status", and redrives it', async () => {
  await using stack = await startRunningStack({ jobs: [greet], queues: [mails] });
  const { source, env } = stack;
  const patience = { timeout: 100_000 };
  const message = { id: '1', groupId: parseGroupId('1'), body: '{}' };
  await source.backend.sender.send('queue-mails', [message]);
  for (const key of ['a', 'b']) await stack.jobs.submit(greet, { key, input: {} });
  const readAlerts = async () =>
    (await readOverview(source)).alerts.map(({ title }) => formatText(title));

  await expect
    .poll(() => stack.jobs.get(greet, 'b'), patience)
    .toMatchObject({ status: 'succeeded' });
  await expect.poll(readAlerts, patience).toEqual(['The queue mails has 1 dead letter']);
  const list = await runCli(['status'], { env });
  const redrive = await runCli(['dead-letters', 'redrive', 'mails', '--yes'], { env });

  expect(list).toMatchObject({ code: 1, stdout: expect.stringMatching(/\nmails +\d +0 +1\n/) });
  expect(withoutPreview(redrive.stderr)).toBe('sent back 1 dead letter\n');
});
