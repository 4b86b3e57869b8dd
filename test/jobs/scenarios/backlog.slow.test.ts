import { describe, expect, it, onTestFinished } from 'vitest';
import { defineJob, minutes, seconds } from '../../../lib/index.ts';
import type { LocalEnvironment } from '../../../lib/local/index.ts';
import { MessageGroups } from '../../../lib/local/sqs/queue-messages.ts';
import { range, request, task } from '../../support/tasks.ts';
import { print, startMetered } from './helpers.ts';

const createRequests = (count: number) => range(count).map((n) => request('ada', n));

/** Returns the minutes until this many jobs have succeeded, and gives up after 6 hours. */
async function countMinutes(local: LocalEnvironment, count: number): Promise<number> {
  let taken = 0;
  for (; taken < 360 && local.telemetry('job-succeeded').length < count; taken++)
    await local.clock.advance(minutes(1));
  print(`${expect.getState().currentTestName}: ${taken} minutes`);
  return taken;
}

describe('a healthy backlog', () => {
  /** The queue in memory picks groups at random, which leaves some jobs behind for hours. SQS prefers the oldest. */
  function deliverOldestFirst(): void {
    const { inRandomOrder } = MessageGroups.prototype;
    MessageGroups.prototype.inRandomOrder = function* (random) {
      const groups = [...inRandomOrder.call(this, random)];
      yield* groups.sort((a, b) => Number(a.get(0)?.sentAt) - Number(b.get(0)?.sentAt));
    };
    onTestFinished(() => void Object.assign(MessageGroups.prototype, { inRandomOrder }));
  }

  // Without the timer's copies of the jobs' messages, they take 20 and 100 minutes.
  it.each([
    { count: 600, duration: 40, bound: 27, workers: 2, batchSize: 10 },
    { count: 200, duration: 600, bound: 200, workers: 2, batchSize: 10 },
    { count: 200, duration: 600, bound: 200, workers: 20, batchSize: 1 },
  ])(
    'of $count jobs of $duration seconds is done in $bound minutes, $batchSize per invocation',
    async ({ count, duration, bound, ...settings }) => {
      deliverOldestFirst();
      const render = defineJob({
        name: 'render',
        input: task,
        timeout: seconds(1.5 * duration),
        run: (): Promise<void> => local.clock.sleep(seconds(duration)),
      });
      await using local: LocalEnvironment = startMetered({ jobs: [render], ...settings });

      await local.jobs.submitMany(render, createRequests(count));

      expect(await countMinutes(local, count)).toBeLessThanOrEqual(bound);
    },
  );
});

describe.each([1_000, 50_000])('a queue that always shows %i messages', (length) => {
  const plain = defineJob({ name: 'plain', input: task, run: async () => {} });

  function startBusyQueue() {
    const local = startMetered({ jobs: [plain] });
    const { queue } = local.parts.queueWorkers.get('job-plain.fifo') ?? expect.fail();
    queue.countVisible = () => length;
    return { ...local, jobQueue: queue };
  }

  it('gets 200 job messages within a minute after an outage', async () => {
    await using local = startBusyQueue();
    local.faults.outage('job-plain', seconds(610));
    await local.jobs.submitMany(plain, createRequests(200));
    await local.clock.advance(seconds(610));

    expect(await countMinutes(local, 200)).toBeLessThanOrEqual(1);
  });

  // Each run of the timer looks at the first job of one of eight shards.
  it.each([
    { count: 1, bound: 3 + 8 },
    { count: 200, bound: 300 },
  ])('gets $count vanished job messages again within $bound minutes', async ({ count, bound }) => {
    await using local = startBusyQueue();
    const { send } = local.jobQueue;
    local.jobQueue.send = () => ({ messageId: 'lost' });
    await local.jobs.submitMany(plain, createRequests(count));
    await local.clock.advance(minutes(1));
    local.jobQueue.send = send;
    expect(local.telemetry('job-claimed')).toEqual([]);

    expect(1 + (await countMinutes(local, count))).toBeLessThanOrEqual(bound);
  });
});
