import { expect, it } from 'vitest';
import { createJobId } from '../../../lib/core/stored/job-keys.ts';
import { createJobs, hours } from '../../../lib/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { createSqsEvent } from '../../support/backend.ts';
import { orderJob } from '../../support/order-job.ts';
import { stopClock } from '../support/clocks.ts';
import { context } from '../support/fixtures.ts';
import { readJobMessageRecord } from '../support/job-message-record.ts';
import { createJobStack } from '../support/job-stack.ts';

// test/jobs/steps/order.slow.test.ts crashes the same job at each of its requests.
it.each([
  [true, ['charge', 'ship'], { status: 'succeeded', output: { payment: 'charge-1' } }],
  [false, ['charge', 'refund'], { status: 'failed', failure: { code: 'not-approved' } }],
])('runs each step of an order once on AWS (approved: %s)', async (isApproved, steps, end) => {
  const calls: string[] = [];
  const order = orderJob(async (step) => {
    calls.push(step);
    return { id: `${step}-1` };
  });
  const { backend, runTimer } = await createJobStack([order]);
  const jobs = createJobs(backend);
  async function deliverCommand(hour: number): Promise<void> {
    const record = await readJobMessageRecord(backend, { id: createJobId('order', 'a') });
    const handler = createHandlerOn(order, stopClock(backend, hours(hour)));
    expect(await handler(createSqsEvent(record), context)).toEqual({ batchItemFailures: [] });
  }

  await jobs.submit(order, { key: 'a', input: { id: 'order-1', total: 40 } });
  await deliverCommand(0);
  if (isApproved) {
    await jobs.notify(order, 'a', { name: 'approval', id: 'r1', data: { approved: true } });
    await deliverCommand(2);
  }
  const lastHour = isApproved ? 28 : 74;
  await runTimer(hours(lastHour));
  await deliverCommand(lastHour);

  expect(await jobs.get(order, 'a')).toMatchObject(end);
  expect(calls).toEqual(steps);
});
