import { processPartialResponse, SqsFifoPartialProcessorAsync } from '@aws-lambda-powertools/batch';
import type { Context, SQSEvent, SQSRecord } from 'aws-lambda';
import { Consumer } from 'sqs-consumer';
import { describe, expect, it, vi } from 'vitest';
import { fifoHandler } from '../../lib/index.ts';

/** Creates a FIFO batch. The first letter of each name is the group, so A1 belongs to group A. */
const createBatch = (...names: readonly string[]): SQSEvent => ({
  Records: names.map((name) => {
    const attributes = { MessageGroupId: name.charAt(0), ApproximateReceiveCount: '1' };
    const eventSourceARN = 'arn:aws:sqs:eu-west-1:1:orders.fifo';
    return { messageId: name, body: name, attributes, eventSourceARN } as SQSRecord;
  }),
});

const context = { getRemainingTimeInMillis: () => 60_000 } as Context;

/** Each method processes a batch with one library, and calls `run` for each message. */
const libraries = {
  async powertools(event: SQSEvent, run: (name: string) => Promise<void>, settings = {}) {
    const processor = new SqsFifoPartialProcessorAsync();
    const handle = ({ body }: SQSRecord) => run(body);
    return processPartialResponse(event, handle, processor, { context, ...settings });
  },
  async lanekeeper(event: SQSEvent, run: (name: string) => Promise<void>) {
    const handler = fifoHandler({
      parse: (text) => text,
      observe: () => {},
      handle: async ({ body }) => {
        await run(body);
      },
    });
    return handler(event, context);
  },
};

const getFailedIds = ({ batchItemFailures }: Awaited<ReturnType<typeof libraries.lanekeeper>>) =>
  batchItemFailures.map(({ itemIdentifier }) => itemIdentifier);

const failOn =
  (...names: readonly string[]) =>
  async (name: string): Promise<void> => {
    if (names.includes(name)) throw new Error(`${name} fails`);
  };

/** Creates a handler that records the highest number of concurrent calls. */
function trackConcurrency() {
  let running = 0;
  let peak = 0;
  const run = async (): Promise<void> => {
    running += 1;
    peak = Math.max(peak, running);
    await new Promise((resolve) => setImmediate(resolve));
    running -= 1;
  };
  return { run, getPeak: () => peak };
}

describe('lanekeeper compared with Powertools batch', () => {
  it('runs groups in parallel, while Powertools runs them one after another', async () => {
    const [powertools, lanekeeper] = [trackConcurrency(), trackConcurrency()];

    await libraries.powertools(createBatch('A1', 'B1', 'C1'), powertools.run);
    await libraries.lanekeeper(createBatch('A1', 'B1', 'C1'), lanekeeper.run);

    expect([powertools.getPeak(), lanekeeper.getPeak()]).toEqual([1, 3]);
  });

  it('stops only the failed group, which Powertools does only with skipGroupOnError', async () => {
    const event = createBatch('A1', 'A2', 'A3', 'B1');
    const skipGroup = { skipGroupOnError: true };

    expect(getFailedIds(await libraries.powertools(event, failOn('A2')))).toEqual([
      'A2',
      'A3',
      'B1',
    ]);
    expect(getFailedIds(await libraries.powertools(event, failOn('A2'), skipGroup))).toEqual([
      'A2',
      'A3',
    ]);
    expect(getFailedIds(await libraries.lanekeeper(event, failOn('A2')))).toEqual(['A2', 'A3']);
  });

  it('returns a response if all messages fail, while Powertools throws', async () => {
    await expect(libraries.powertools(createBatch('A1'), failOn('A1'))).rejects.toThrow(
      'All records failed',
    );
    expect(getFailedIds(await libraries.lanekeeper(createBatch('A1'), failOn('A1')))).toEqual([
      'A1',
    ]);
  });
});

describe('sqs-consumer, as its migration guide describes it', () => {
  /** Delivers two messages, and returns the commands other than receives that the consumer sends to SQS. */
  async function consume(handleMessage: () => Promise<object | undefined>) {
    const commands: string[] = [];
    const Messages = ['A1', 'A2'].map((MessageId) => ({ MessageId, ReceiptHandle: MessageId }));
    const send = async ({ constructor: { name } }: object) => {
      commands.push(name);
      return commands.length === 1 ? { Messages } : {};
    };
    const consumer = Consumer.create({
      queueUrl: 'https://sqs/orders.fifo',
      region: 'eu-west-1',
      batchSize: 10,
      suppressFifoWarning: true,
      sqs: { send } as never,
      handleMessage: handleMessage as never,
    });
    consumer.start();
    await vi.waitFor(() => expect(commands.length).toBeGreaterThan(1));
    consumer.stop();
    return commands.filter((name) => name !== 'ReceiveMessageCommand');
  }

  it('runs a batch in parallel, and deletes no message if handleMessage returns nothing', async () => {
    const { run, getPeak } = trackConcurrency();

    expect(await consume(run as () => Promise<undefined>)).toEqual([]);
    expect(getPeak()).toBe(2);
  });
});
