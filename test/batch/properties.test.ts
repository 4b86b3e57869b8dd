import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type MessageAnswer, retryLater } from '../../lib/batch/answers.ts';
import { fifoHandler, minutes, seconds } from '../../lib/index.ts';
import {
  advanceTo,
  contextWithoutDeadline,
  contextWithTimeLeft,
  createTestClock,
  failedIds,
  QueueBackend,
  sqsEvent,
} from '../support/sqs-events.ts';

type End = 'done' | 'throw' | 'later' | 'null';

/** A message of a batch, and how its handler ends. */
interface PlannedMessage {
  readonly name: string;
  readonly end: End;
}

const ends: Record<End, () => MessageAnswer | undefined> = {
  done: () => undefined,
  later: () => retryLater({ after: minutes(1) }),
  null: () => null as never,
  throw: () => {
    throw new Error('no');
  },
};

const end = fc.oneof(
  { weight: 4, arbitrary: fc.constant<End>('done') },
  { weight: 2, arbitrary: fc.constantFrom<End>('throw', 'later', 'null') },
);

/** Up to ten messages of up to four groups, in any order. They are numbered within their group. */
const plans = fc
  .array(fc.record({ group: fc.constantFrom('A', 'B', 'C', 'D'), end }), { maxLength: 10 })
  .map((all) => {
    const count: Record<string, number> = {};
    return all.map(({ group, end }): PlannedMessage => {
      count[group] = (count[group] ?? 0) + 1;
      return { name: group + count[group], end };
    });
  });

const toEvent = (plan: readonly PlannedMessage[]) => sqsEvent(...plan.map(({ name }) => name));
const groupOf = (name: string): string => name.slice(0, 1);
const isInGroup = (group: string) => (name: string) => groupOf(name) === group;
const groupsOf = (plan: readonly PlannedMessage[]) => [
  ...new Set(plan.map(({ name }) => groupOf(name))),
];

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
  const handler = fifoHandler(
    {
      parse: String,
      poison: 'block',
      concurrency,
      async handle({ id, groupId: group }) {
        overlap ||= running.has(group);
        running.add(group);
        maxParallel = Math.max(maxParallel, running.size);
        started.push(id);
        await scheduler.schedule(Promise.resolve(), id);
        running.delete(group);
        return ends[plan.find(({ name }) => name === id)?.end ?? 'done']();
      },
    },
    new QueueBackend(createTestClock()),
  );
  const response = await scheduler.waitFor(handler(toEvent(plan), contextWithoutDeadline));
  const failed = failedIds(response);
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
        const handler = fifoHandler(
          {
            parse: String,
            poison: 'block',
            margin: seconds(2),
            async handle({ id }) {
              const i = plan.findIndex(({ name }) => name === id);
              await clock.sleep(durations[i] as Parameters<typeof clock.sleep>[0]);
              return ends[plan[i]?.end ?? 'done']();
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
