import type { Context, SQSRecord } from 'aws-lambda';
import * as fc from 'fast-check';
import { type Backend, defineQueue } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { startLocal } from 'lanekeeper/local';
import { describe, expect, it } from 'vitest';
import {
  ends,
  groupOf,
  groupsOf,
  isInGroup,
  type PlannedMessage,
  plans,
} from '../support/planned-batches.ts';

/** The test makes its own batches, so no queue holds their messages. */
const visibility: Backend['visibility'] = {
  changeVisibility: async (_queue, messages) => messages.map(() => 'hidden'),
};

const toRecord = ({ name }: PlannedMessage) =>
  ({
    messageId: name,
    body: name,
    eventSourceARN: 'arn:aws:sqs:eu-west-1:123456789012:orders.fifo',
    attributes: { ApproximateReceiveCount: '1', MessageGroupId: groupOf(name) },
  }) as SQSRecord;

/** Returns the messages of a group that should run, and those that should be acknowledged. */
function expectedResult(plan: readonly PlannedMessage[], group: string) {
  const members = plan.filter(({ name }) => groupOf(name) === group);
  const stop = members.findIndex(({ end }) => end !== 'done');
  const names = members.map(({ name }) => name);
  return stop < 0
    ? { runs: names, acknowledged: names }
    : { runs: names.slice(0, stop + 1), acknowledged: names.slice(0, stop) };
}

/** Runs a batch in the interleaving that the scheduler chooses. */
async function runInterleaved(
  scheduler: fc.Scheduler,
  plan: readonly PlannedMessage[],
  concurrency: number,
) {
  const started: string[] = [];
  const running = new Set<string>();
  let overlap = false;
  let maxParallel = 0;
  await using local = await startLocal({});
  const orders = defineQueue({
    name: 'orders',
    parse: String,
    poison: 'block',
    concurrency,
    async handle({ id, groupId: group }, context) {
      overlap ||= running.has(group);
      running.add(group);
      maxParallel = Math.max(maxParallel, running.size);
      started.push(id);
      await scheduler.schedule(Promise.resolve(), id);
      running.delete(group);
      return ends[plan.find(({ name }) => name === id)?.end ?? 'done'](context);
    },
  });
  const sender = { ...local.backend.sender, knows: () => true };
  const handler = createHandler(orders, { ...local.backend, visibility, sender });
  const response = await scheduler.waitFor(handler({ Records: plan.map(toRecord) }, {} as Context));
  const failed = response.batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
  const acknowledged = plan.map(({ name }) => name).filter((name) => !failed.includes(name));
  return { started, failed, acknowledged, overlap, maxParallel };
}

const batches = fc.tuple(fc.scheduler(), plans, fc.integer({ min: 1, max: 10 }));

describe('any batch, in any interleaving', () => {
  it('runs each group in order up to its first failure, and acknowledges exactly the messages that are done', async () => {
    await fc.assert(
      fc.asyncProperty(batches, async ([scheduler, plan, concurrency]) => {
        const { started, acknowledged } = await runInterleaved(scheduler, plan, concurrency);

        for (const group of groupsOf(plan)) {
          const expected = expectedResult(plan, group);
          expect(started.filter(isInGroup(group))).toEqual(expected.runs);
          expect(acknowledged.filter(isInGroup(group))).toEqual(expected.acknowledged);
        }
      }),
    );
  });

  it('reports every unacknowledged message exactly once, and no other id', async () => {
    await fc.assert(
      fc.asyncProperty(batches, async ([scheduler, plan, concurrency]) => {
        const { failed, acknowledged } = await runInterleaved(scheduler, plan, concurrency);

        expect([...failed, ...acknowledged].sort()).toEqual(plan.map(({ name }) => name).sort());
      }),
    );
  });

  it('never runs two messages of a group at once, or more groups than concurrency allows', async () => {
    await fc.assert(
      fc.asyncProperty(batches, async ([scheduler, plan, concurrency]) => {
        const { overlap, maxParallel } = await runInterleaved(scheduler, plan, concurrency);

        expect(overlap).toBe(false);
        expect(maxParallel).toBe(Math.min(concurrency, groupsOf(plan).length));
      }),
    );
  });

  it('gives each group the result that it would have alone', async () => {
    await fc.assert(
      fc.asyncProperty(batches, fc.scheduler(), async ([scheduler, plan, concurrency], alone) => {
        const together = await runInterleaved(scheduler, plan, concurrency);

        for (const group of groupsOf(plan)) {
          const members = plan.filter(({ name }) => groupOf(name) === group);
          const { failed } = await runInterleaved(alone, members, concurrency);
          expect(together.failed.filter(isInGroup(group))).toEqual(failed);
        }
      }),
    );
  });
});
