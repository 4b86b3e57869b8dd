import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { done, type MessageAnswer, retryLater } from '../../lib/batch/answers.ts';
import type { BatchPromise } from '../../lib/batch/returned-values.ts';
import {
  type Backend,
  minutes,
  permanent,
  seconds,
  transient,
  unavailable,
} from '../../lib/index.ts';
import { crashWorker, startLocal } from '../../lib/local/index.ts';
import type { DeliverySettings } from '../../lib/queues/options.ts';
import { createQueueHandler, defineQueues } from '../support/queues.ts';
import { type OwnWrite, own } from '../support/tables.ts';
import { hang } from '../support/worker.ts';

type Work = (names: readonly string[], backend: Backend) => BatchPromise<MessageAnswer>;

/** The first letter of a name is its group. A name that ends in `?` can't be parsed. */
async function startOrders(
  work: Work,
  settings: DeliverySettings<string>,
  runOn: 'lambda' | 'container',
) {
  const calls: string[] = [];
  const parsed: string[] = [];
  function parse(text: string): string {
    const name: string = JSON.parse(text);
    parsed.push(name);
    if (name.endsWith('?')) throw new Error('unreadable');
    return name;
  }
  const createHandler = (backend: Backend) =>
    createQueueHandler(
      {
        ...settings,
        parse,
        uses: [own],
        async handleBatch(messages) {
          const names = messages.map(({ body }) => body);
          calls.push(names.join(' '));
          return names[0] === 'warm-up' ? undefined : work(names, backend);
        },
      },
      backend,
    );
  const handlers = { 'orders.fifo': createHandler };
  const local = await startLocal({ ...defineQueues(handlers, [own]), runOn, workers: 1 });
  const orders = local.queue('orders.fifo');
  async function run(...names: string[]): Promise<void> {
    await Promise.all(names.map((name) => orders.send(name, { group: name.charAt(0) })));
    expect(await local.runUntilIdle()).toEqual({ kind: 'idle' });
  }
  // A container passes its first message alone.
  await run('warm-up');
  calls.length = 0;
  parsed.length = 0;
  const deadLetters = () =>
    orders.deadLetters().map(({ body, code }) => `${JSON.parse(body)} ${code}`);
  return { ...local, orders, calls, parsed, run, deadLetters };
}

const succeed: Work = async () => {};
const once = { retry: { maxAttempts: 1 } };
const inbox: DeliverySettings<string> = {
  inbox: { id: ({ body }) => body },
};
const logKey = { pk: 'log', sk: 'row' };
const appendToLog = (name: string) => ({ update: own, key: logKey, append: { names: [name] } });

describe.each(['lambda', 'container'] as const)('handleBatch on %s', (runOn) => {
  const start = (work: Work, settings: DeliverySettings<string> = {}) =>
    startOrders(work, settings, runOn);

  it('gets the messages of each group in one call, and parses each once', async () => {
    await using local = await start(succeed);
    await local.run('A1', 'B1', 'A2', 'B2', 'A3');
    expect(local.calls.toSorted()).toEqual(['A1 A2 A3', 'B1 B2']);
    expect(local.parsed.toSorted()).toEqual(['A1', 'A2', 'A3', 'B1', 'B2']);
  });

  it('takes nothing as the success of all messages', async () => {
    await using local = await start(async () => {}, inbox);
    await local.run('A1', 'A2', 'A3');
    await local.run('A3');
    expect(local.calls).toEqual(['A1 A2 A3']);
    expect(local.deadLetters()).toEqual([]);
  });

  it('lets all messages wait after a single retryLater', async () => {
    const times: number[] = [];
    await using local = await start(
      async (_, { clock }) =>
        times.push(clock.now()) === 1 ? retryLater({ after: minutes(20) }) : undefined,
      once,
    );
    await local.run('A1', 'A2');
    expect(local.calls).toEqual(['A1 A2', 'A1', 'A2']);
    expect(Number(times[1]) - Number(times[0])).toBe(minutes(20));
  });

  it('commits each write once after a single done({ writes })', async () => {
    // @ts-expect-error writes need a list of results
    const work: Work = async (names) => done({ writes: [appendToLog(names.join())] });
    await using local = await start(work);
    await local.run('A1', 'A2');
    expect(local.row('own', logKey)).toMatchObject({ names: ['A1', 'A2'] });
    expect(local.deadLetters()).toEqual([]);
  });

  it('treats a single error as if it were thrown', async () => {
    await using local = await start(async (names) =>
      names.includes('A2') ? (permanent('bug', 'no') as never) : undefined,
    );
    await local.run('A1', 'A2', 'A3');
    expect(local.deadLetters()).toEqual(['A2 bug']);
  });

  it('retries the message with an error, while those behind it wait', async () => {
    await using local = await start(async (names) =>
      names.map((name) => (name === 'A2' ? new Error('no') : undefined)),
    );
    await local.run('A1', 'A2', 'A3');
    expect(local.calls).toEqual(['A1 A2 A3', ...Array(5).fill('A2'), 'A3']);
    expect(local.deadLetters()).toEqual(['A2 handler-threw']);
  });

  it('takes a list that ends with retryLater, and waits that long', async () => {
    const times: number[] = [];
    await using local = await start(async (names, { clock }) => {
      times.push(clock.now());
      return names.length > 1 ? [undefined, retryLater({ after: minutes(20) })] : [undefined];
    }, once);
    await local.run('A1', 'A2', 'A3');
    expect(local.calls).toEqual(['A1 A2 A3', 'A2', 'A3']);
    expect(Number(times[1]) - Number(times[0])).toBe(minutes(20));
  });

  it('finds the poison message of a call that throws', async () => {
    await using local = await start(async (names) => {
      if (names.includes('A2')) throw permanent('constraint', 'no');
    });
    await local.run('A1', 'A2', 'A3');
    expect(local.calls).toEqual(['A1 A2 A3', 'A1', 'A2', 'A3']);
    expect(local.deadLetters()).toEqual(['A2 constraint']);
    expect(local.telemetry('batch-split')).toMatchObject([
      { groupId: 'A', size: 3, failure: { code: 'constraint' } },
    ]);
  });

  it('finds the message that kills its process', async () => {
    await using local = await start(async (names) => {
      if (names.includes('A3')) await crashWorker();
    }, once);
    await local.run('A1', 'A2', 'A3', 'A4');
    expect(local.deadLetters()).toEqual(['A3 crashed']);
    expect(local.calls.at(-1)).toBe('A4');
  });

  it('counts no failure in an outage', async () => {
    let failuresLeft = 3;
    await using local = await start(async () => {
      if (failuresLeft-- > 0) throw unavailable('down', 'the database is down');
    }, once);
    await local.run('A1', 'A2');
    expect(local.calls).toEqual(['A1 A2', 'A1', 'A1', 'A1', 'A2']);
    expect(local.deadLetters()).toEqual([]);
  });

  it('makes no call before the retryAfter of an error', async () => {
    const times: number[] = [];
    await using local = await start(async (names, { clock }) => {
      times.push(clock.now());
      if (names.length > 1) throw transient('busy', 'slow down', { retryAfter: minutes(20) });
    }, once);
    await local.run('A1', 'A2');
    expect(local.calls).toEqual(['A1 A2', 'A1', 'A2']);
    expect(Number(times[1]) - Number(times[0])).toBe(minutes(20));
  });

  it('parses a message again if its result was discarded', async () => {
    await using local = await start(async ([name]) =>
      name === 'A1' ? [permanent('bug', 'no'), undefined, undefined] : undefined,
    );
    await local.run('A1', 'A2', 'A3');
    expect(local.parsed).toEqual(['A1', 'A2', 'A3', 'A2', 'A3']);
  });

  it('ends a call before an unreadable message', async () => {
    await using local = await start(succeed);
    await local.run('A1', 'A2', 'A3?', 'A4', 'A5');
    expect(local.calls).toEqual(['A1 A2', 'A4 A5']);
    expect(local.deadLetters()).toEqual(['A3? body-unreadable']);
  });

  it('leaves out duplicates, also those of a message in the same call', async () => {
    await using local = await start(succeed, inbox);
    await local.run('A1');
    await local.run('A2', 'A1', 'A3', 'A2', 'A3', 'A4');
    expect(local.calls).toEqual(['A1', 'A2 A3 A4']);
    expect(local.telemetry('message-duplicate')).toHaveLength(3);
  });

  it('commits writes in order, and asks again for those behind a refused one', async () => {
    const refused: OwnWrite = { ...appendToLog('A2'), when: 'absent' };
    await using local = await start(
      async (names) =>
        names.map((name) => done({ writes: [name === 'A2' ? refused : appendToLog(name)] })),
      once,
    );
    await local.run('A1', 'A2', 'A3', 'A4');
    expect(local.calls).toEqual(['A1 A2 A3 A4', 'A3 A4']);
    expect(local.row('own', logKey)).toMatchObject({ names: ['A1', 'A3', 'A4'] });
    expect(local.deadLetters()).toEqual(['A2 condition-failed']);
  });

  it('asks again for the results behind a message that another worker has committed meanwhile', async () => {
    const key = { pk: 'inbox#orders.fifo#A2', sk: 'inbox' };
    await using local = await start(async (_, { store }) => {
      await store.commit([{ kind: 'put', table: 'messages', key, when: [], fields: {} }]);
    }, inbox);
    await local.run('A1', 'A2', 'A3');
    expect(local.calls).toEqual(['A1 A2 A3', 'A3']);
  });
});

describe('handleBatch at the deadline', () => {
  it('counts a timeout only against a message that ran alone', async () => {
    const work: Work = async (names) => (names.includes('A2') ? hang() : undefined);
    const retry = { maxAttempts: 1 };
    await using local = await startOrders(work, { retry }, 'lambda');
    await local.run('A1', 'A2', 'A3');
    expect(local.calls).toEqual(['A1 A2 A3', 'A1', 'A2', 'A3']);
    expect(local.deadLetters()).toEqual(['A2 timed-out']);
  });

  it('keeps all results of a call that ends in the grace period', async () => {
    const work: Work = (_, { clock }) => clock.sleep(seconds(55.5));
    await using local = await startOrders(work, inbox, 'lambda');
    await local.run('A1', 'A1', 'A2', 'A3');
    expect(local.calls).toEqual(['A1 A2 A3']);
  });

  it('makes no second call and blames no message if a call throws in the grace period', async () => {
    const work: Work = async (names, { clock }) => {
      if (names.length === 1) return;
      await clock.sleep(seconds(55.5));
      throw permanent('aborted', 'no');
    };
    await using local = await startOrders(work, once, 'lambda');
    await local.run('A1', 'A2');
    expect(local.telemetry('message-failed')).toMatchObject([
      { attempt: undefined, failure: { code: 'deadline' } },
    ]);
    expect(local.deadLetters()).toEqual([]);
  });
});

describe('the results of handleBatch', () => {
  it.each([
    [{ batchItemFailures: [] }, 'a batch response'],
    [done({ writes: [] }), 'one done({ writes }) for 2 messages'],
    [[], 'one result per message (2), got 0'],
    [[undefined], 'one result per message (2), got 1'],
    [[undefined, undefined, new Error('no')], 'one result per message (2), got 3'],
    [Array(2), 'a sparse array'],
    [[undefined, { kind: 'done' }], 'or an error, got another object'],
  ])('are refused if they are %j', async (results, text) => {
    await using local = await startOrders(async () => results as never, {}, 'lambda');
    await local.run('A1', 'A2');
    expect(local.telemetry('batch-split')[0]?.failure.message).toContain(text);
  });

  it('are refused if they are promises, whose rejections do not end the process', async () => {
    const handleBatch = async () => [undefined, Promise.reject(new Error('no'))] as never;
    await using local = await startOrders(handleBatch, {}, 'lambda');
    await local.run('A1', 'A2');
    expect(local.telemetry('batch-split')[0]?.failure.message).toContain('an array of promises');
  });

  it.each([
    ['too few', [undefined], /got 1/],
    ['sparse', Array(2), /sparse/],
    [
      'promises',
      [Promise.resolve(), Promise.resolve()],
      /Await each message's work before you start the next/,
    ],
  ])(
    'get advice that neither reorders nor loses messages if they are %s',
    async (_, results, text) => {
      await using local = await startOrders(async () => results as never, {}, 'lambda');
      await local.run('A1', 'A2');
      const message = local.telemetry('batch-split')[0]?.failure.message;

      expect(message).toMatch(text);
      expect(message).toMatch(
        /stop at the first failure.* didn't run, list a new Error, and not the one that you caught/,
      );
    },
  );

  it('can have an error from another realm', async () => {
    await using local = await startOrders(
      async () => [runInNewContext('new Error()')],
      once,
      'lambda',
    );
    await local.run('A1');
    expect(local.deadLetters()).toEqual(['A1 handler-threw']);
  });
});
