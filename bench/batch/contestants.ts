import { fifoHandler } from 'lanekeeper';
import { middyFifo, middyParallel } from '../peers/middy.ts';
import { powertoolsFifo } from '../peers/powertools-fifo.ts';
import { sqsConsumerBatch, sqsConsumerParallel } from '../peers/sqs-consumer.ts';
import type { BatchHandler, Order, Work } from '../peers/work.ts';

/** Each contestant creates a handler that does the given work for every message. */
export const contestants = {
  'Promise.all': createBaselineHandler,
  lanekeeper: createLanekeeperHandler,
  'Powertools FIFO': powertoolsFifo,
  '… with skipGroupOnError': (work: Work) => powertoolsFifo(work, { skipGroupOnError: true }),
  'middy, FIFO loop': middyFifo,
  'middy, all at once': middyParallel,
  'sqs-consumer, handleMessageBatch': sqsConsumerBatch,
  'sqs-consumer, handleMessage': sqsConsumerParallel,
} as const satisfies Readonly<Record<string, (work: Work) => BatchHandler>>;

export type ContestantName = keyof typeof contestants;

export const contestantNames = Object.keys(contestants) as readonly ContestantName[];

/** Uses `fifoHandler`, as the README does. */
function createLanekeeperHandler(work: Work): BatchHandler {
  return fifoHandler<Order>({
    parse: JSON.parse,
    async handle({ body }) {
      await work(body);
    },
  });
}

/** Processes groups in parallel and each group in order, without any error handling. */
function createBaselineHandler(work: Work): BatchHandler {
  const processInOrder = async (orders: readonly Order[]): Promise<void> => {
    for (const order of orders) await work(order);
  };
  return async ({ Records }) => {
    const groups = new Map<string, Order[]>();
    for (const { body } of Records) {
      const order: Order = JSON.parse(body);
      const group = groups.get(order.group);
      if (group === undefined) groups.set(order.group, [order]);
      else group.push(order);
    }
    await Promise.all([...groups.values()].map(processInOrder));
    return { batchItemFailures: [] };
  };
}
