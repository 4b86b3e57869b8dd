import { describe, expect, it } from 'vitest';
import type { MessageAnswer } from '../../lib/batch/answers.ts';
import type { SendResult } from '../../lib/core/ports/sender.ts';
import { failureRowKey } from '../../lib/core/stored/queue-keys.ts';
import { type Backend, permanent } from '../../lib/index.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import type { PoisonPolicy } from '../../lib/queues/options.ts';
import { createQueueHandler } from '../support/queues.ts';
import {
  contextWithoutDeadline,
  createTestClock,
  failedIds,
  maxRandom,
  QueueBackend,
  sqsEvent,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';

const throwing = (error: unknown) => async (): Promise<MessageAnswer> => {
  throw error;
};
const bad = permanent('bad', 'it is bad');
const throttled = Object.assign(new Error('slow down'), {
  name: 'ThrottlingException',
  $metadata: {},
});

/** Delivers a batch to a handler that throws for `A1`. */
async function deliver(
  error: unknown,
  options: {
    readonly backend?: Backend;
    readonly poison?: PoisonPolicy;
    readonly Records?: ReturnType<typeof sqsRecord>[];
  } = {},
) {
  const {
    backend = new QueueBackend(createTestClock(), { random: maxRandom }),
    poison,
    Records,
  } = options;
  const runs: string[] = [];
  const handler = createQueueHandler(
    {
      parse: String,
      ...(poison === undefined ? {} : { poison }),
      retry: { maxAttempts: 2 },
      async handle({ id, attempt }) {
        runs.push(`${id} ${attempt}`);
        return id === 'A1' ? throwing(error)() : undefined;
      },
    },
    backend,
  );
  const event = Records === undefined ? sqsEvent('A1', 'A2', 'B1') : { Records };
  return { runs, failed: failedIds(await handler(event, contextWithoutDeadline)) };
}

const count = (backend: QueueBackend, id = 'A1') =>
  backend.store.peek('messages', failureRowKey('orders.fifo', id))?.['failures'];

describe('a message that fails permanently', () => {
  it('is dead-lettered at once, and its group goes on', async () => {
    const backend = new QueueBackend(createTestClock());

    const { runs, failed } = await deliver(bad, { backend });

    expect(failed).toEqual([]);
    expect(runs.toSorted()).toEqual(['A1 1', 'A2 1', 'B1 1']);
    expect(backend.sent).toMatchObject([
      { target: 'dead-letters', entry: { id: 'dead:A1', groupId: 'A', body: '{"name":"A1"}' } },
    ]);
    expect(backend.log).toContain('message-dead-lettered A1');
    expect(count(backend)).toBeUndefined();
  });

  it.each<[string, SendResult]>([
    ['an outage', { kind: 'outage', reason: 'no response' }],
    ['a refusal', { kind: 'refused', reason: 'not allowed' }],
  ])('stays in its queue if sending the dead letter ends in %s', async (_, result) => {
    const base = new QueueBackend(createTestClock(), { random: maxRandom });
    const backend = withSender(base, async () => [result]);

    const { failed } = await deliver(bad, { backend });

    expect(failed).toEqual(['A1', 'A2']);
    expect(base.telemetry).toContainEqual(
      expect.objectContaining({ failure: expect.objectContaining({ code: 'dead-letter-unsent' }) }),
    );
    expect(base.visibility.timeouts['A1']).toBe(60_000);
  });

  it('on a standard queue is dead-lettered alone', async () => {
    const backend = new QueueBackend(createTestClock());
    const Records = ['A1', 'A2'].map((name) => sqsRecord(name, { queue: standardQueue }));

    const { failed } = await deliver(bad, { backend, Records });

    expect(failed).toEqual([]);
    expect(backend.sent).toMatchObject([{ entry: { groupId: 'A1' } }]);
  });
});

describe('a message that fails', () => {
  it('is counted and retried, and becomes poison when its attempts are used up', async () => {
    const backend = new QueueBackend(createTestClock());
    const first = await deliver(new Error('no'), { backend });
    const Records = [sqsRecord('A1', { receives: 7 }), sqsRecord('A2', { receives: 4 })];
    const second = await deliver(new Error('no'), { backend, Records });

    expect(first.failed).toEqual(['A1', 'A2']);
    expect(second.failed).toEqual([]);
    expect(second.runs).toEqual(['A1 2', 'A2 1']);
    expect(count(backend)).toBeUndefined();
    expect(count(backend, 'A2')).toBeUndefined();
  });

  it('keeps its count if a worker that was frozen at the first attempt fails late', async () => {
    const backend = new QueueBackend(createTestClock());
    const key = failureRowKey('orders.fifo', 'A1');
    await backend.store.commit([
      { table: 'messages', key, when: [], kind: 'put', fields: { failures: 3 } },
    ]);

    await deliver(new Error('no'), { backend });

    expect(count(backend)).toBe(3);
  });

  it('is not counted in an outage, however often it is received', async () => {
    const backend = new QueueBackend(createTestClock());
    for (let receives = 1; receives < 20; receives++)
      await deliver(throttled, { backend, Records: [sqsRecord('A1', { receives })] });

    expect(count(backend)).toBe(0);
    expect(backend.sent).toEqual([]);
  });

  it('is not counted if DynamoDB does not take the count', async () => {
    const base = new QueueBackend(createTestClock());
    const backend = withStore(base, { commit: () => Promise.reject(throttled) });

    for (let receives = 1; receives < 9; receives++)
      await deliver(new Error('no'), { backend, Records: [sqsRecord('A1', { receives })] });

    expect(base.sent).toEqual([]);
    expect(count(base)).toBeUndefined();
  });

  it('is counted once even if the response of DynamoDB is lost', async () => {
    const base = new QueueBackend(createTestClock());
    let lost = true;
    const backend = withStore(base, {
      async commit(writes) {
        const commit = await base.store.commit(writes);
        const isLost = lost;
        lost = false;
        return isLost ? { kind: 'unconfirmed' } : commit;
      },
    });
    Object.assign(backend, { clock: { ...clockOf(base), sleep: async () => {} } });

    await deliver(new Error('no'), { backend, Records: [sqsRecord('A1')] });

    expect(count(base)).toBe(1);
    expect(base.sent).toEqual([]);
  });
});

describe('the handler of a queue', () => {
  it.each<[string, () => unknown, string]>([
    [
      'an unknown poison policy',
      () => handler({ poison: 'drop' as PoisonPolicy }),
      `the setting "poison" must be 'dead-letter' or 'block', got "drop"`,
    ],
    [
      'dead letters without a target',
      () =>
        handler(
          {},
          { sender: { knows: () => false, countMessages: async () => 0, send: async () => [] } },
        ),
      'there is no dead-letter queue for messages that keep failing',
    ],
    [
      'an inbox with a table',
      () => handler({ inbox: { table: 'none' } }),
      'unknown setting "inbox.table"',
    ],
    [
      'a backend without the table in which it counts failures',
      () => handler({}, { store: new MemoryStore({}) }),
      'queue "orders" needs the table "messages"',
    ],
    ['an inbox that is false', () => handler({ inbox: false as never }), 'must be an object'],
  ])('is refused at start with %s', (_, create, message) => {
    expect(create).toThrowError(
      expect.objectContaining({ message: expect.stringContaining(message) }),
    );
  });
});

const handler = (settings: object, overrides: Partial<Backend> = {}) =>
  createQueueHandler({ parse: String, handle: async () => {}, ...settings }, {
    ...copyParts(new QueueBackend(createTestClock())),
    ...overrides,
  } as Backend);

/** Copies the parts of a backend, so that a test can replace one. */
const copyParts = ({ store, sender, visibility, clock, random, observe }: QueueBackend) => ({
  store,
  sender,
  visibility,
  clock,
  random,
  observe,
});
const clockOf = ({ clock }: QueueBackend) => ({
  now: () => clock.now(),
  alarm: clock.alarm.bind(clock),
});
const withSender = (backend: QueueBackend, send: Backend['sender']['send']): Backend =>
  ({
    ...copyParts(backend),
    sender: { knows: () => true, send },
  }) as unknown as Backend;
const withStore = (backend: QueueBackend, overrides: Partial<Backend['store']>): Backend => {
  const { store } = backend;
  const replaced: Backend['store'] = {
    knows: (table) => store.knows(table),
    read: (table, key) => store.read(table, key),
    query: (table, options) => store.query(table, options),
    scan: (table) => store.scan(table),
    commit: (writes) => store.commit(writes),
    ...overrides,
  };
  return { ...copyParts(backend), store: replaced } as unknown as Backend;
};
