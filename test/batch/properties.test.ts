import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fifoHandler, seconds } from '../../lib/index.ts';
import {
  ends,
  groupsOf,
  isInGroup,
  type PlannedMessage,
  plans,
} from '../support/planned-batches.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  advanceTo,
  contextWithoutDeadline,
  contextWithTimeLeft,
  createTestClock,
  failedIds,
  QueueBackend,
  sqsEvent,
} from '../support/sqs-events.ts';

const toEvent = (plan: readonly PlannedMessage[]) => sqsEvent(...plan.map(({ name }) => name));

/** A batch, and how many milliseconds each of its messages takes. */
const timedPlans = fc.tuple(
  plans,
  fc.array(fc.integer({ min: 1, max: 20_000 }), { minLength: 10, maxLength: 10 }),
);

describe('any batch that reaches its deadline', () => {
  it('has a final response, however late its handlers end', async () => {
    await fc.assert(
      fc.asyncProperty(timedPlans, async ([plan, durations]) => {
        const clock = createTestClock();
        const backend = new QueueBackend(clock);
        const handler = createQueueHandler(
          {
            parse: String,
            poison: 'block',
            margin: seconds(2),
            async handle({ id }, context) {
              const i = plan.findIndex(({ name }) => name === id);
              await clock.sleep(durations[i] as Parameters<typeof clock.sleep>[0]);
              return ends[plan[i]?.end ?? 'done'](context);
            },
          },
          backend,
        );

        const pending = handler(toEvent(plan), contextWithTimeLeft(10_000));
        await advanceTo(clock, 10_000);
        const response = await pending;
        const before = structuredClone(response);
        const log = backend.log;
        const visibilityCalls = backend.visibility.calls.length;
        await advanceTo(clock, 300_000);

        expect(response).toEqual(before);
        expect(backend.log).toEqual(log);
        expect(backend.visibility.calls).toHaveLength(visibilityCalls);
        expect(log).toHaveLength(plan.length);
        const acknowledged = plan.filter(({ name }) => !failedIds(response).includes(name));
        expect(acknowledged.map(({ end }) => end)).toEqual(acknowledged.map(() => 'done'));
        for (const group of groupsOf(plan)) {
          const members = plan.map(({ name }) => name).filter(isInGroup(group));
          const done = members.filter((name) => log.includes(`message-done ${name}`));
          expect(done).toEqual(members.slice(0, done.length));
          expect(members.filter((name) => failedIds(response).includes(name))).toEqual(
            members.slice(done.length),
          );
        }
      }),
      { numRuns: 60 },
    );
  });
});

describe('a group over many deliveries', () => {
  it('succeeds in the order of its sequence numbers', async () => {
    const failures = fc.array(fc.integer({ min: 0, max: 3 }), { minLength: 10, maxLength: 10 });
    await fc.assert(
      fc.asyncProperty(plans, failures, fc.scheduler(), async (plan, times, scheduler) => {
        const failuresById = new Map(plan.map(({ name }, i) => [name, times[i] ?? 0]));
        const succeeded: string[] = [];
        const handler = fifoHandler({
          parse: String,
          observe: () => {},
          async handle({ id }) {
            await scheduler.schedule(Promise.resolve(), id);
            const failuresLeft = failuresById.get(id) ?? 0;
            failuresById.set(id, failuresLeft - 1);
            if (failuresLeft > 0) throw new Error('not yet');
            succeeded.push(id);
          },
        });

        let queue = plan;
        for (let delivery = 0; queue.length > 0 && delivery < 100; delivery++) {
          const failed = failedIds(
            await scheduler.waitFor(handler(toEvent(queue), contextWithoutDeadline)),
          );
          queue = queue.filter(({ name }) => failed.includes(name));
        }

        for (const group of groupsOf(plan))
          expect(succeeded.filter(isInGroup(group))).toEqual(
            plan.map(({ name }) => name).filter(isInGroup(group)),
          );
      }),
    );
  });
});
