import type { SQSEvent, SQSRecord } from 'aws-lambda';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hours, minutes, seconds } from '../../lib/core/time.ts';
import { QueueMapping, type QueueMappingSettings } from '../../lib/local/compute/queue-mapping.ts';
import { FaultInjector } from '../../lib/local/faults/faults.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { MemoryQueue } from '../../lib/local/sqs/fifo-queue.ts';
import { TimeDriver } from '../../lib/local/time/time-driver.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime } from '../support/job-rows.ts';

/** Creates a queue and a mapping to a function that records its batches and takes one second. */
function createMapping(
  respond: (event: SQSEvent) => unknown = () => ({ batchItemFailures: [] }),
  overrides: Partial<QueueMappingSettings> & {
    readonly maxReceiveCount?: number;
    readonly onCall?: (event: SQSEvent) => void;
  } = {},
) {
  const clock = new VirtualClock(testTime(0));
  const random = new SeededRandom(1, clock);
  const visibilityTimeout = minutes(6);
  const dead = new MemoryQueue({ name: 'dead.fifo', clock, random, visibilityTimeout });
  const queue = new MemoryQueue({
    name: 'queue.fifo',
    clock,
    random,
    visibilityTimeout,
    redrive: { deadLetters: dead, maxReceiveCount: overrides.maxReceiveCount ?? 5 },
  });
  const faults = new FaultInjector(clock);
  const activity = { count: 0 };
  const calls: string[][] = [];
  let running = 0;
  let peakConcurrency = 0;
  const mapping = new QueueMapping({
    queue,
    clock,
    faults,
    lambda: {
      freeWorkers: () => 100,
      close: () => {},
      async invoke(event) {
        activity.count += 1;
        overrides.onCall?.(event);
        calls.push(event.Records.map(({ body }) => body));
        running += 1;
        peakConcurrency = Math.max(peakConcurrency, running);
        await clock.sleep(seconds(1));
        running -= 1;
        return respond(event);
      },
    },
    ...overrides,
  });
  const driver = new TimeDriver(clock, activity, () => false);
  const send = (...bodies: string[]) => {
    for (const body of bodies) queue.send({ body, group: body[0] ?? '', dedupId: body });
  };
  const remaining = () => queue.messages().map(({ body }) => body);
  return {
    clock,
    queue,
    dead,
    faults,
    mapping,
    driver,
    calls,
    send,
    remaining,
    peakConcurrency: () => peakConcurrency,
  };
}

const failMessages =
  (...bodies: string[]) =>
  (event: SQSEvent) => ({
    batchItemFailures: event.Records.filter(({ body }) => bodies.includes(body)).map(
      ({ messageId }) => ({ itemIdentifier: messageId }),
    ),
  });

describe('the event source mapping of a queue', () => {
  it('deletes successful messages, and redelivers failed ones after the visibility timeout', async () => {
    const setup = createMapping(failMessages('A1', 'A2'));
    setup.send('A1', 'A2', 'B1');

    await setup.driver.advance(minutes(5));
    const callsBeforeTimeout = setup.calls.length;
    const remaining = setup.remaining();
    await setup.driver.advance(minutes(2));

    expect(callsBeforeTimeout).toBe(1);
    expect(remaining).toEqual(['A1', 'A2']);
    expect(setup.calls.slice(1)).toEqual([['A1', 'A2']]);
  });

  it.each<[string, () => unknown]>([
    [
      'throws',
      () => {
        throw new Error('broken');
      },
    ],
    ['returns an unknown id', () => ({ batchItemFailures: [{ itemIdentifier: 'nope' }] })],
  ])('keeps the entire batch when the function %s', async (_, respond) => {
    const setup = createMapping(respond);
    setup.send('A1', 'B1');

    await setup.driver.advance(minutes(1));

    expect(setup.remaining()).toEqual(['A1', 'B1']);
  });

  it('delivers at most ten messages per batch, and none of a group that is in flight', async () => {
    const setup = createMapping();
    setup.send(...Array.from({ length: 8 }, (_, i) => `A${i}`), 'B1', 'C1', 'D1', 'E1');
    await setup.driver.waitForHandlers();
    setup.send('A8');
    await setup.driver.advance(seconds(0.5));

    const taken = setup.calls.flat();
    expect(setup.calls.every((batch) => batch.length <= 10)).toBe(true);
    expect(taken).not.toContain('A8');
    await setup.driver.advance(minutes(1));
    expect(setup.calls.flat().filter((body) => body.startsWith('A'))).toEqual(
      Array.from({ length: 9 }, (_, i) => `A${i}`),
    );
    expect(setup.peakConcurrency()).toBeGreaterThan(1);
  });

  it('runs one invocation at a time after a function error', async () => {
    let calls = 0;
    const setup = createMapping(
      () => {
        calls += 1;
        if (calls === 1) throw new Error('broken');
        return {};
      },
      { batchSize: 1 },
    );
    setup.send('A1');
    await setup.driver.advance(seconds(2));
    setup.send('B1', 'C1', 'D1');

    await setup.driver.advance(seconds(1.5));
    const concurrencyDuringBackoff = setup.peakConcurrency();
    await setup.driver.advance(minutes(1));

    expect(concurrencyDuringBackoff).toBe(1);
    expect(setup.remaining()).toEqual(['A1']);
  });

  it('keeps receiving while the function is throttled, so a message can be dead-lettered without running', async () => {
    const setup = createMapping(undefined, { maxReceiveCount: 1 });
    setup.faults.outage('lambda', minutes(1));
    setup.send('A1');

    await setup.driver.advance(minutes(10));

    expect(setup.calls).toEqual([]);
    expect(setup.dead.messages().map(({ body }) => body)).toEqual(['A1']);
  });

  it('redelivers a message that it could not delete during an SQS outage', async () => {
    const setup = createMapping();
    setup.send('A1');
    await setup.driver.waitForHandlers();
    setup.faults.outage('sqs', minutes(1));

    await setup.driver.advance(minutes(8));

    expect(setup.calls).toEqual([['A1'], ['A1']]);
    expect(setup.remaining()).toEqual([]);
  });

  it('redelivers a successful message after faults.deliverTwice', async () => {
    const setup = createMapping();
    setup.faults.deliverTwice('queue.fifo');
    setup.send('A1');

    await setup.driver.advance(minutes(8));

    expect(setup.calls).toEqual([['A1'], ['A1']]);
  });

  it.each<[string, Partial<QueueMappingSettings>]>([
    ['a batch size of 11', { batchSize: 11 }],
    ['a batch size of 0', { batchSize: 0 }],
  ])('rejects %s', (_, overrides) => {
    expect(() => createMapping(undefined, overrides)).toThrow(
      expect.objectContaining({ code: 'mapping-invalid' }),
    );
  });

  it('stops polling and cancels its alarms when it is stopped', async () => {
    const setup = createMapping(() => {
      throw new Error('broken');
    });
    setup.send('A1');
    await setup.driver.advance(seconds(2));
    setup.mapping.pause(testTime(60_000));

    setup.mapping.stop();
    setup.queue.close();
    setup.send('B1');
    setup.queue.close();

    expect(setup.clock.next()).toBeUndefined();
    expect(setup.calls).toHaveLength(1);
  });
});

/** Creates a handler that fails each message a given number of times, and records groups that ran twice at once. */
function createFlakyHandler(failuresLeft: Map<string, number>) {
  const running = new Set<string>();
  const overlaps: string[] = [];
  const done: string[] = [];
  const succeeds = (body: string): boolean => {
    const failures = failuresLeft.get(body) ?? 0;
    failuresLeft.set(body, failures - 1);
    return failures <= 0;
  };
  return {
    overlaps,
    done,
    onCall({ Records }: SQSEvent): void {
      for (const group of new Set(Records.map(getGroupId))) {
        if (running.has(group)) overlaps.push(group);
        running.add(group);
      }
    },
    respond({ Records }: SQSEvent) {
      const stopped = new Set<string>();
      for (const record of Records) {
        running.delete(getGroupId(record));
        if (!stopped.has(getGroupId(record)) && succeeds(record.body)) done.push(record.body);
        else stopped.add(getGroupId(record));
      }
      return failMessages(
        ...Records.map(({ body }) => body).filter((body) => !done.includes(body)),
      )({
        Records,
      });
    },
  };
}

const getGroupId = ({ attributes }: SQSRecord): string => attributes.MessageGroupId ?? '';

describe('a queue mapping under random traffic', () => {
  it('processes all messages of each group in order, in one invocation at a time', async () => {
    const message = fc.record({
      group: fc.constantFrom('A', 'B', 'C'),
      failures: fc.nat({ max: 2 }),
      pause: fc.constantFrom(0, 0.5, 30),
    });
    let peakConcurrency = 0;

    await fc.assert(
      fc.asyncProperty(fc.array(message, { minLength: 1, maxLength: 25 }), async (traffic) => {
        const handler = createFlakyHandler(
          new Map(traffic.map(({ failures }, i) => [`${i}`, failures])),
        );
        const setup = createMapping(handler.respond, {
          batchSize: 3,
          maxReceiveCount: 1_000,
          onCall: handler.onCall,
        });
        for (const [i, { group, pause }] of traffic.entries()) {
          setup.queue.send({ body: `${i}`, group, dedupId: `${i}` });
          await setup.driver.advance(seconds(pause));
        }
        await setup.driver.advance(hours(12));

        expect(handler.overlaps).toEqual([]);
        expect(setup.remaining()).toEqual([]);
        for (const name of ['A', 'B', 'C']) {
          const sent = traffic.flatMap(({ group }, i) => (group === name ? [`${i}`] : []));
          expect(handler.done.filter((body) => sent.includes(body))).toEqual(sent);
        }
        peakConcurrency = Math.max(peakConcurrency, setup.peakConcurrency());
      }),
      { numRuns: 60, seed: 3 },
    );

    expect(peakConcurrency).toBe(3);
  });
});
