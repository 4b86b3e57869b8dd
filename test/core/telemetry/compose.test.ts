import { describe, expect, it } from 'vitest';
import { tracingObserver } from '../../../lib/core/opentelemetry/index.ts';
import {
  combineObservers,
  getCorrelation,
  logObserver,
} from '../../../lib/core/telemetry/index.ts';
import { fifoHandler, type Observer } from '../../../lib/index.ts';
import { contextWithTimeLeft, sqsRecord } from '../../support/sqs-events.ts';
import { sampleEvents } from '../../support/telemetry-events.ts';
import { startTracing } from '../../support/tracing.ts';

/** Creates an observer that records each event, and the start and end of each piece of work. */
function createRecorder(name: string, notes: string[]): Observer {
  const observe = () => void notes.push(`${name} observes`);
  return Object.assign(observe, {
    instrument: async (_: unknown, run: () => Promise<unknown>) => {
      notes.push(`${name} begins`);
      await run();
      notes.push(`${name} ends`);
    },
  });
}

const handleMessage = (observe: Observer, handle: () => void = () => {}) =>
  fifoHandler({
    parse: String,
    observe,
    async handle() {
      handle();
    },
  })({ Records: [sqsRecord('A1')] }, contextWithTimeLeft(60_000));

describe('combined observers', () => {
  it('all receive each event, and the first wraps the others', async () => {
    const notes: string[] = [];

    await handleMessage(
      combineObservers(createRecorder('a', notes), createRecorder('b', notes)),
      () => notes.push('work'),
    );
    // The handler doesn't wait for its observers to finish.
    await new Promise(setImmediate);

    const message = [
      'a begins',
      'b begins',
      'work',
      'a observes',
      'b observes',
      'b ends',
      'a ends',
    ];
    expect(notes).toEqual(['a begins', 'b begins', ...message, 'b ends', 'a ends']);
  });

  it('receive an event even if an earlier one throws', () => {
    const notes: string[] = [];
    const faulty: Observer = () => {
      throw new Error('a pipe is closed');
    };

    expect(() =>
      combineObservers(faulty, createRecorder('b', notes))(sampleEvents['message-done']),
    ).toThrow('a pipe');
    expect(notes).toEqual(['b observes']);
  });

  it('may return rejected promises without crashing the process', async () => {
    const unhandled: unknown[] = [];
    const recordError = (error: unknown) => void unhandled.push(error);
    process.on('unhandledRejection', recordError);
    const faulty: Observer = async () => {
      throw new Error('a pipe is closed');
    };

    const response = await handleMessage(combineObservers(faulty));
    // Node reports unhandled rejections only after pending microtasks have run.
    await new Promise((next) => setTimeout(next));
    process.off('unhandledRejection', recordError);

    expect(response).toEqual({ batchItemFailures: [] });
    expect(unhandled).toEqual([]);
  });

  it('receive the trace context of an earlier one', async () => {
    const sdk = startTracing();
    const seen: unknown[] = [];
    const log = { debug() {}, warn() {}, error() {} };

    await handleMessage(combineObservers(tracingObserver(), logObserver(log)), () =>
      seen.push(getCorrelation()),
    );

    const { traceId, spanId } = sdk.findSpan('process orders.fifo').spanContext();
    await sdk.stop();
    expect(seen).toMatchObject([{ trace_id: traceId, span_id: spanId }]);
  });
});

describe('a faulty observer', () => {
  it.each<[string, NonNullable<Observer['instrument']>]>([
    [
      'throws at once',
      () => {
        throw new Error('no');
      },
    ],
    ['fails before it does the work', () => Promise.reject(new Error('no'))],
    [
      'fails after the work',
      async (_, run) => {
        await run();
        throw new Error('no');
      },
    ],
    [
      'never finishes',
      async (_, run) => {
        await run();
        await new Promise(() => {});
      },
    ],
    [
      'does the work twice',
      async (_, run) => {
        await run();
        await run();
      },
    ],
  ])('that %s changes no outcome, and the work runs once', async (_, instrument) => {
    let count = 0;

    const response = await handleMessage(
      Object.assign(() => {}, { instrument }),
      () => {
        count += 1;
      },
    );

    expect(response).toEqual({ batchItemFailures: [] });
    expect(count).toBe(1);
  });
});
