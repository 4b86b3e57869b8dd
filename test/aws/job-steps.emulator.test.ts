import { describe, expect, it } from 'vitest';
import type { Store } from '../../lib/backend.ts';
import { overrideBackend } from '../../lib/core/ports/backend.ts';
import { createJobs, type Duration, hours } from '../../lib/index.ts';
import { createJobId, jobRowKey } from '../../lib/jobs/row/job-row.ts';
import { createHandlerOn } from '../../lib/queues/create-handler.ts';
import { createSqsEvent } from '../support/backend.ts';
import { orderJob } from '../support/order-job.ts';
import { stopClock } from './support/clocks.ts';
import { followUpJob, readCommandRecord } from './support/command-record.ts';
import { context } from './support/fixtures.ts';
import { createJobStack, type JobStack } from './support/job-stack.ts';

/** Stops a worker for good at the nth point, of which there is one before and one after each write. */
function planCrash(store: Store, nth: number) {
  let points = 0;
  const pass = async () => {
    points += 1;
    if (points === nth) await new Promise(() => crash.onCrash());
  };
  const commit: Store['commit'] = async (writes, scope) => {
    await pass();
    const result = await store.commit(writes, scope);
    await pass();
    return result;
  };
  const crash = {
    store: Object.assign(Object.create(store) as Store, { commit }),
    hasHappened: () => points >= nth,
    onCrash() {},
  };
  return crash;
}

async function runOrder(stack: JobStack, isApproved: boolean, crashPoint: number) {
  const aws = stack.backend;
  const key = `crash-${crashPoint}`;
  const id = createJobId('order', key);
  const calls: { step: string; idempotencyKey: string; wasSaved: boolean }[] = [];
  const order = orderJob(async (step, { idempotencyKey }) => {
    const row = await aws.store.read('jobs', jobRowKey(id));
    calls.push({ step, idempotencyKey, wasSaved: `step#${step}` in (row ?? {}) });
    return { id: `${step}-1` };
  });
  const jobs = createJobs(aws);
  const crash = planCrash(aws.store, crashPoint);

  /** After a crash, the command is delivered again an hour later. If that finds the crash, the job gets a new one. */
  async function deliverCommand(hour: number): Promise<void> {
    // The alarms of a stopped clock never fire, so a crashed worker stays silent.
    const invoke = async (offset: Duration) =>
      createHandlerOn(order, stopClock(overrideBackend(aws, { store: crash.store }), offset))(
        createSqsEvent(await readCommandRecord(aws, { id })),
        context,
      );
    async function recover() {
      const response = await invoke(hours(hour + 1));
      if ((await aws.store.read('jobs', jobRowKey(id)))?.['reason'] !== 'retry') return response;
      await followUpJob(stopClock(aws, hours(hour + 1.5)), id);
      return invoke(hours(hour + 1.5));
    }
    const response = await new Promise((resolve, reject) => {
      crash.onCrash = () => resolve(recover());
      invoke(hours(hour)).then(resolve, reject);
    });
    expect(response).toEqual({ batchItemFailures: [] });
  }

  await jobs.submit(order, { key, input: { id: 'order-1', total: 40 } });
  await deliverCommand(0);
  if (isApproved) {
    await jobs.notify(order, key, { name: 'approval', id: 'r1', data: { approved: true } });
    await deliverCommand(2);
  }
  const lastHour = isApproved ? 28 : 74;
  await stack.runTimer(hours(lastHour));
  await deliverCommand(lastHour);
  return { calls, view: await jobs.get(order, key), hasCrashed: crash.hasHappened() };
}

describe('an order on AWS', { timeout: 600_000 }, () => {
  it.each([
    [true, ['charge', 'ship'], { status: 'succeeded', output: { payment: 'charge-1' } }],
    [false, ['charge', 'refund'], { status: 'failed', failure: { code: 'not-approved' } }],
  ])(
    'uses one idempotency key per step and repeats no saved step, wherever its worker crashes (approved: %s)',
    async (isApproved, steps, end) => {
      const stack = await createJobStack([orderJob(async () => expect.unreachable())]);
      let repeatedCalls = 0;
      for (let point = 1; ; point++) {
        const { calls, view, hasCrashed } = await runOrder(stack, isApproved, point);

        expect(view, `crash ${point}`).toMatchObject(end);
        const stepsByKey = new Map(calls.map((call) => [call.idempotencyKey, call.step]));
        expect([...stepsByKey.values()]).toEqual(steps);
        expect(calls.filter(({ wasSaved }) => wasSaved)).toEqual([]);
        repeatedCalls += calls.length - steps.length;
        if (!hasCrashed) break;
      }
      // Only the crash between a request and its save repeats that request.
      expect(repeatedCalls).toBe(steps.length);
    },
  );
});
