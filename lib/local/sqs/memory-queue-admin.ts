import { fatal } from '../../core/failures/failure.ts';
import { inspectionTimeout, type QueueAdmin } from '../../core/ports/queue-admin.ts';
import { zero } from '../../core/time.ts';
import type { MemoryQueue } from './fifo-queue.ts';

/**
 * Creates the {@link QueueAdmin} for queues in memory. Each queue, except a dead-letter queue, has one event source
 * mapping, whose id is the queue's name.
 *
 * @param listPairs - is called for each request, because a reload of `lanekeeper dev` can add queues
 */
export function createMemoryQueueAdmin(
  listPairs: () => Iterable<Record<'queue' | 'deadLetters', MemoryQueue>>,
): QueueAdmin {
  function find(address: string): { queue: MemoryQueue; deadLetters?: MemoryQueue } {
    const isMeant = ({ name, arn }: MemoryQueue) => address === name || address === arn;
    for (const pair of listPairs()) {
      if (isMeant(pair.queue)) return pair;
      if (isMeant(pair.deadLetters)) return { queue: pair.deadLetters };
    }
    throw fatal('queue-unknown', `there is no queue "${address}"`);
  }

  return {
    async describe(address) {
      const { queue, deadLetters } = find(address);
      const waiting = queue.countVisible();
      const inFlight = queue.messages().length - waiting;
      return { arn: queue.arn, waiting, inFlight, deadLetterQueue: deadLetters?.arn };
    },
    receive: async (address) => find(address).queue.receive(10, inspectionTimeout),
    delete: async (address, handle) => void find(address).queue.delete(handle),
    async makeVisible(address, handles) {
      const { queue } = find(address);
      const results = handles.map((handle) => queue.changeVisibility(handle, zero));
      return results.every((result) => result === 'hidden');
    },
    async listMappings(address) {
      const { queue, deadLetters } = find(address);
      const state = queue.isPaused() ? 'Disabled' : 'Enabled';
      return deadLetters ? [{ id: queue.name, functionArn: queue.name, state }] : [];
    },
    listDisabledQueues: async () =>
      [...listPairs()].flatMap(({ queue }) => (queue.isPaused() ? queue.arn : [])),
    setMappingEnabled: async (id, isEnabled) => find(id).queue.setPaused(!isEnabled),
  };
}
