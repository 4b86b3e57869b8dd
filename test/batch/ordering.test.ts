import type { SQSEvent } from 'aws-lambda';
import { describe, expect, it } from 'vitest';
import { fifoHandler } from '../../lib/index.ts';
import {
  contextWithoutDeadline,
  failedIds,
  sqsEvent,
  sqsRecord,
  standardQueue,
} from '../support/sqs-events.ts';

interface Body {
  readonly name: string;
}
const parse = (text: string): Body => JSON.parse(text);
const silent = () => {};

/** Creates a handler without a backend that fails on the named messages, and records the order of its runs. */
function createFailingHandler(...names: string[]) {
  const started: string[] = [];
  const handler = fifoHandler({
    parse,
    observe: silent,
    async handle({ body: { name } }) {
      started.push(name);
      if (names.includes(name)) throw new Error(`${name} failed`);
    },
  });
  return { started, handler };
}

/** Returns an object that throws on every access. */
function createRevokedProxy(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

const standardEvent = (...names: string[]): SQSEvent => ({
  Records: names.map((name) => sqsRecord(name, { queue: standardQueue })),
});

describe('a batch', () => {
  it.each<[string, { event: SQSEvent; fails: string[]; runs: string[]; failed: string[] }]>([
    [
      'reports a failed message and the rest of its group',
      {
        event: sqsEvent('A1', 'A2', 'A3', 'B1'),
        fails: ['A1'],
        runs: ['A1', 'B1'],
        failed: ['A1', 'A2', 'A3'],
      },
    ],
    [
      'goes on with the other groups after a failure',
      {
        event: sqsEvent('A1', 'B1', 'C1'),
        fails: ['A1'],
        runs: ['A1', 'B1', 'C1'],
        failed: ['A1'],
      },
    ],
    [
      'keeps the order of a group whose messages are not adjacent',
      {
        event: sqsEvent('A1', 'B1', 'A2', 'B2', 'A3'),
        fails: ['A2'],
        runs: ['A1', 'B1', 'A2', 'B2'],
        failed: ['A2', 'A3'],
      },
    ],
    [
      'of a standard queue has no groups, even if its records have a group id',
      {
        event: standardEvent('A1', 'A2', 'A3'),
        fails: ['A1'],
        runs: ['A1', 'A2', 'A3'],
        failed: ['A1'],
      },
    ],
    [
      'acknowledges the messages before a failed one',
      {
        event: sqsEvent('A1', 'A2', 'A3'),
        fails: ['A2'],
        runs: ['A1', 'A2'],
        failed: ['A2', 'A3'],
      },
    ],
    [
      'acknowledges every message that is done',
      { event: sqsEvent('A1', 'A2', 'B1'), fails: [], runs: ['A1', 'B1', 'A2'], failed: [] },
    ],
    ['without records reports no failure', { event: sqsEvent(), fails: [], runs: [], failed: [] }],
  ])('%s', async (_, { event, fails, runs, failed }) => {
    const { handler, started } = createFailingHandler(...fails);

    const response = await handler(event, contextWithoutDeadline);

    expect(started).toEqual(runs);
    expect(failedIds(response)).toEqual(failed);
  });

  it('shares no state with the previous invocation', async () => {
    let fails = true;
    const handler = fifoHandler({
      parse,
      observe: silent,
      async handle() {
        if (fails) throw new Error('once');
      },
    });

    const first = await handler(sqsEvent('A1'), contextWithoutDeadline);
    fails = false;
    const second = await handler(sqsEvent('A1'), contextWithoutDeadline);

    expect([failedIds(first), failedIds(second)]).toEqual([['A1'], []]);
  });

  it.each<[string, unknown]>([
    ['an error without a message', Object.assign(new Error('x'), { message: undefined })],
    ['an object that has no string form', { code: Object.create(null) }],
    ['a revoked proxy', createRevokedProxy()],
  ])('acknowledges the other groups if a handler throws %s', async (_, error) => {
    const handler = fifoHandler({
      parse,
      observe: silent,
      async handle({ id }) {
        if (id === 'A1') throw error;
      },
    });

    expect(failedIds(await handler(sqsEvent('B1', 'A1', 'A2'), contextWithoutDeadline))).toEqual([
      'A1',
      'A2',
    ]);
  });

  it.each([
    ['of which one fails', { fails: 1 }],
    ['of which the other fails', { fails: 2 }],
  ])('reports an id once if two records share it, %s', async (_, { fails }) => {
    let count = 0;
    const handler = fifoHandler({
      parse,
      observe: silent,
      async handle() {
        if (++count === fails) throw new Error('no');
      },
    });
    const twice = ['A1', 'B1'].map((name) => sqsRecord(name, { id: 'same', queue: standardQueue }));

    expect(await handler({ Records: twice }, contextWithoutDeadline)).toEqual({
      batchItemFailures: [{ itemIdentifier: 'same' }],
    });
    expect(count).toBe(2);
  });
});
