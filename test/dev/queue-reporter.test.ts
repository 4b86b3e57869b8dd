import * as v from 'valibot';
import { expect, it } from 'vitest';
import { formatDevEvent } from '../../lib/dev/events.ts';
import { createJobs, defineJob } from '../../lib/index.ts';
import { startProject, waitUntil } from './project.ts';

it('says how jobs and messages have ended, and counts only successes as done', async () => {
  await using project = await startProject(`
    import * as v from 'valibot';
    import { days, permanent } from 'lanekeeper';
    async function handle({ body }) {
      if (body === 'bad') throw permanent('no-stock', 'nothing is left');
    }
    async function run(job) {
      await handle({ body: job.key });
      if (job.key === 'slow') await job.sleep('pause', days(1));
    }
    export default {
      jobs: [defineJob({ name: 'order', input: v.null(), run })],
      queues: [defineQueue({ name: 'own', parse: String, handle })],
    };`);
  const job = defineJob({ name: 'order', input: v.null(), run: async () => {} });

  for (const key of ['bad', 'good', 'slow'])
    await createJobs(project.backend).submit(job, { key, input: null });
  await waitUntil(() => project.getEvents('outcome').length >= 3);
  const { MessageId } = await project.send('own.fifo', 'bad', 'group');
  await project.send('own.fifo', 'good', 'group');
  const getCounts = () =>
    project.getEvents('responded').filter(({ name }) => name.endsWith('.fifo'));
  await waitUntil(() => getCounts().length > 0);

  expect(project.getEvents('outcome').map(formatDevEvent).toSorted()).toEqual([
    `commands-order.fifo  job order "bad" failed: no-stock: nothing is left`,
    `commands-order.fifo  job order "good" succeeded`,
    `commands-order.fifo  job order "slow" waits`,
    `own.fifo  message ${MessageId} was dead-lettered: no-stock: nothing is left`,
  ]);
  expect(getCounts()).toMatchObject([{ name: `own.fifo`, count: 1, failed: 0 }]);
});
