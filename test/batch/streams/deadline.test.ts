import type { MSKEvent } from 'aws-lambda';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { streamHandler } from '../../../lib/batch/streams/stream-handler.ts';
import { withPorts } from '../../../lib/core/invocation/context-ports.ts';
import type { HandlerContext, StreamMessage, TelemetryEvent } from '../../../lib/index.ts';
import { advanceTo, contextWithTimeLeft, createTestClock, ms } from '../../support/sqs-events.ts';
import { kafkaEvent, kafkaRecord } from './events.ts';

/** A record of a batch, how long its handler takes, and how it ends. */
interface PlannedRecord {
  readonly partition: number;
  readonly key: string | null;
  readonly gap: number;
  readonly duration: number;
  readonly end: 'done' | 'throw' | 'false' | 'never';
}

const plan: fc.Arbitrary<readonly PlannedRecord[]> = fc.array(
  fc.record({
    partition: fc.constantFrom(0, 1, 2),
    key: fc.constantFrom('a', 'b', '', null),
    gap: fc.integer({ min: 1, max: 3 }),
    duration: fc.oneof(fc.integer({ min: 0, max: 50 }), fc.integer({ min: 0, max: 9_500 })),
    end: fc.oneof(
      { weight: 8, arbitrary: fc.constant('done' as const) },
      { weight: 1, arbitrary: fc.constantFrom('throw' as const, 'false' as const) },
      { weight: 1, arbitrary: fc.constant('never' as const) },
    ),
  }),
  { maxLength: 16 },
);

/** A planned record with its offset. Offsets rise within a partition, with gaps, and repeat across partitions. */
interface PlacedRecord extends PlannedRecord {
  readonly id: string;
  readonly offset: number;
  readonly group: string;
}

function assignOffsets(planned: readonly PlannedRecord[]): readonly PlacedRecord[] {
  const offsets = [0, 0, 0];
  return planned.map((it) => {
    const offset = (offsets[it.partition] ?? 0) + it.gap;
    offsets[it.partition] = offset;
    const group = `${it.partition} ${it.key === null ? 'none' : `"${it.key}"`}`;
    return { ...it, id: `t-${it.partition}:${offset}`, offset, group };
  });
}

const toEvent = (all: readonly PlacedRecord[]): MSKEvent =>
  kafkaEvent(
    ...all.map(({ partition, offset, key, id }) =>
      kafkaRecord(['t', partition, offset], { key, value: id }),
    ),
  );

/** The start or end of a handler. */
interface Step {
  readonly id: string;
  readonly group: string;
  readonly time: number;
  readonly kind: 'began' | 'done' | 'ended';
}

const isStart = ({ kind }: Step): boolean => kind === 'began';
const startedIds = (steps: readonly Step[]): string[] => steps.filter(isStart).map(({ id }) => id);

/** Returns the step before each start, except for the first start. */
const stepsBeforeStarts = (steps: readonly Step[]) =>
  steps.flatMap((step, i) => (isStart(step) && i > 0 ? [steps[i - 1]?.kind] : []));

/** Runs a batch with ten seconds left, and checks that its response does not change in the hour after it. */
async function runPlan(all: readonly PlacedRecord[], concurrency: number) {
  const clock = createTestClock();
  const log: Step[] = [];
  const telemetry: TelemetryEvent[] = [];
  async function handle({ id }: StreamMessage<unknown, unknown, unknown>): Promise<never> {
    const record = all.find((it) => it.id === id);
    if (record === undefined) throw new Error(`record ${id} is not in the plan`);
    const { group, end, duration } = record;
    log.push({ id, group, time: clock.now(), kind: 'began' });
    if (end === 'never') return new Promise(() => {});
    await clock.sleep(ms(duration));
    log.push({ id, group, time: clock.now(), kind: end === 'done' ? 'done' : 'ended' });
    if (end === 'throw') throw new Error('no');
    return (end === 'done' ? undefined : false) as never;
  }
  const handler = streamHandler({
    margin: ms(2_000),
    parse: String,
    concurrency,
    handle,
    source: 'kafka',
    observe: (event) => void telemetry.push(event),
  });
  const pending = handler(toEvent(all), withPorts(contextWithTimeLeft(10_000), { clock }));
  await advanceTo(clock, 10_000);
  const response = await pending;
  const snapshot = structuredClone(response);
  await advanceTo(clock, 3_600_000);
  expect(response).toEqual(snapshot);
  return { response, log, telemetry };
}

const groupsOf = (all: readonly PlacedRecord[]) => [...new Set(all.map(({ group }) => group))];

describe('any Kafka batch with failures and a deadline', () => {
  it('runs the records of a key in order, one at a time, and starts none after the abort signal', async () => {
    await fc.assert(
      fc.asyncProperty(plan, fc.integer({ min: 1, max: 5 }), async (planned, concurrency) => {
        const all = assignOffsets(planned);
        const { log } = await runPlan(all, concurrency);

        for (const group of groupsOf(all)) {
          const steps = log.filter((it) => it.group === group);
          const ids = all.filter((it) => it.group === group).map(({ id }) => id);
          expect(startedIds(steps)).toEqual(ids.slice(0, startedIds(steps).length));
          expect(stepsBeforeStarts(steps)).toEqual(stepsBeforeStarts(steps).map(() => 'done'));
        }
        expect(Math.max(0, ...log.filter(isStart).map(({ time }) => time))).toBeLessThan(8_000);
      }),
      { numRuns: 80 },
    );
  });

  it('lists every record that was not done in time', async () => {
    await fc.assert(
      fc.asyncProperty(plan, fc.integer({ min: 1, max: 5 }), async (planned, concurrency) => {
        const all = assignOffsets(planned);
        const { response, log, telemetry } = await runPlan(all, concurrency);

        const finished = new Set(
          log.filter(({ kind, time }) => kind === 'done' && time <= 9_000).map(({ id }) => id),
        );
        const expected = all
          .filter(({ id }) => !finished.has(id))
          .map(({ partition, offset }) => ({ partition: `t-${partition}`, offset }));
        const listed = response.batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);
        expect(listed).toHaveLength(expected.length);
        expect(listed).toEqual(expect.arrayContaining(expected));
        expect(telemetry).toHaveLength(all.length);
      }),
      {
        numRuns: 82,
        // A record that ends exactly at the timeout is done, and one that ends a millisecond later is not.
        examples: [
          [[{ partition: 0, key: 'a', gap: 1, duration: 9_000, end: 'done' }], 1],
          [[{ partition: 0, key: 'a', gap: 1, duration: 9_001, end: 'done' }], 1],
        ],
      },
    );
  });
});

describe('a stream batch that reaches its deadline', () => {
  it.each(['handle', 'handleBatch'])(
    'lists a record whose %s has returned at its signal',
    async (method) => {
      const clock = createTestClock();
      const work = (_: unknown, { signal }: HandlerContext) => clock.sleep(ms(60_000), signal);
      const code = method === 'handle' ? { handle: work } : { handleBatch: work };
      const handler = streamHandler({ source: 'kafka', parse: String, observe() {}, ...code });
      const event = kafkaEvent(kafkaRecord(['t', 0, 0], { key: 'a', value: 'a' }));

      const pending = handler(event, withPorts(contextWithTimeLeft(10_000), { clock }));
      await advanceTo(clock, 10_000);

      expect((await pending).batchItemFailures).toHaveLength(1);
    },
  );

  it('has run its oldest records, so that Lambda repeats no finished work', async () => {
    const all = assignOffsets(
      Array.from(
        { length: 300 },
        (_, n) =>
          ({ partition: 0, key: `k${n % 30}`, gap: 1, duration: 1_000, end: 'done' }) as never,
      ),
    );

    const { response, log } = await runPlan(all, 10);

    expect(startedIds(log)).toEqual(all.slice(0, 80).map(({ id }) => id));
    expect(response.batchItemFailures).toHaveLength(220);
  });

  it('keeps the finished records, aborts the running one, and starts no other', async () => {
    const clock = createTestClock();
    const contexts: HandlerContext[] = [];
    const telemetry: string[] = [];
    const handler = streamHandler({
      margin: ms(2_000),
      parse: String,
      concurrency: 1,
      async handle({ key }, context) {
        contexts.push(context);
        await clock.sleep(ms(key === 'slow' ? 60_000 : 100));
      },
      source: 'kafka',
      observe: ({ kind }) => void telemetry.push(kind),
    });
    const records = ['quick', 'quick', 'slow', 'slow', 'late'].map((key, i) =>
      kafkaRecord(['t', 0, 2 * i], { key, value: key }),
    );

    const pending = handler(
      kafkaEvent(...records),
      withPorts(contextWithTimeLeft(10_000), { clock }),
    );
    await advanceTo(clock, 8_000);
    expect(contexts[2]?.signal.reason).toMatchObject({ code: 'deadline' });
    await advanceTo(clock, 9_000);

    expect(await pending).toEqual({
      batchItemFailures: [4, 6, 8].map((offset) => ({
        itemIdentifier: { partition: 't-0', offset },
      })),
    });
    expect(telemetry).toEqual([
      'message-done',
      'message-done',
      'message-not-started',
      'message-failed',
      'message-deferred',
    ]);
  });

  it('does not start a handler if parsing the body used up the time', async () => {
    const clock = createTestClock();
    let hasRun = false;
    const handler = streamHandler({
      margin: ms(2_000),
      async parse(text) {
        await clock.sleep(ms(9_500));
        return text;
      },
      async handle() {
        hasRun = true;
      },
      source: 'kafka',
      observe: () => {},
    });

    const record = kafkaRecord(['t', 0, 3], { key: 'k', value: 'v' });
    const pending = handler(kafkaEvent(record), withPorts(contextWithTimeLeft(10_000), { clock }));
    await advanceTo(clock, 20_000);

    expect((await pending).batchItemFailures).toHaveLength(1);
    expect(hasRun).toBe(false);
  });

  it('is refused if its margin leaves no time', async () => {
    const handler = streamHandler({
      margin: ms(2_000),
      parse: String,
      handle: async () => {},
      source: 'kafka',
      observe: () => {},
    });

    await expect(handler(kafkaEvent(), contextWithTimeLeft(2_000))).rejects.toMatchObject({
      code: 'margin-too-long',
    });
  });
});
