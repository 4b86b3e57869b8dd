import * as v from 'valibot';
import { expect, it } from 'vitest';
import { createJobs, defineJob, hours, minutes } from '../../../lib/index.ts';
import { stopClock } from '../support/clocks.ts';
import { createJobStack } from '../support/job-stack.ts';

it('passes a slot through a group with two keys on DynamoDB', async () => {
  const runs: string[] = [];
  const report = defineJob({
    name: 'report',
    input: v.object({ customer: v.string(), group: v.string() }),
    group: ({ group }) => group,
    limit: { concurrency: 1, key: ({ customer }) => customer },
    async run({ key }) {
      runs.push(key);
    },
  });
  const { backend, runJobMessages, runTimer } = await createJobStack([report]);
  const jobs = createJobs(stopClock(backend));
  await jobs.submit(report, { key: 'a', input: { customer: 'ada', group: 'F' } });
  await runTimer(minutes(3));
  await jobs.submit(report, { key: 'b', input: { customer: 'ada', group: 'G' } });
  await jobs.submit(report, { key: 'c', input: { customer: 'grace', group: 'G' } });
  await runTimer(minutes(3));

  expect(await jobs.get(report, 'b')).toMatchObject({ status: 'waiting', reason: 'limit' });
  expect(await jobs.get(report, 'c')).toMatchObject({ status: 'waiting', reason: 'group' });
  await runJobMessages();
  expect(runs).toEqual(['a', 'b', 'c']);
});

it('starts one job of a rate on DynamoDB, and lets the next wait for its time', async () => {
  const report = defineJob({
    name: 'report',
    input: v.null(),
    limit: { rate: { count: 1, per: hours(1) } },
    run: async () => {},
  });
  const { backend, runJobMessages, runTimer } = await createJobStack([report]);
  const jobs = createJobs(stopClock(backend));
  for (const key of 'abc') await jobs.submit(report, { key, input: null });
  await runTimer(minutes(3));
  const before = backend.clock.now();

  await runJobMessages();

  expect(await Promise.all([...'abc'].map((key) => jobs.get(report, key)))).toMatchObject([
    { status: 'succeeded' },
    { reason: 'rate', wakeAt: expect.toSatisfy((time) => time >= before + hours(1)) },
    { reason: 'limit' },
  ]);
});
