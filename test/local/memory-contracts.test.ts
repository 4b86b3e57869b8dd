import { jobIndexes } from '../../lib/core/stored/names.ts';
import { minutes } from '../../lib/core/time.ts';
import { MemoryStore } from '../../lib/local/dynamodb/memory-store.ts';
import { MemoryBucket } from '../../lib/local/memory-bucket.ts';
import { SeededRandom } from '../../lib/local/seeded-random.ts';
import { MemoryQueue } from '../../lib/local/sqs/fifo-queue.ts';
import { createMemoryQueueAdmin } from '../../lib/local/sqs/memory-queue-admin.ts';
import { createMemoryVisibility } from '../../lib/local/sqs/sender.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { bucketContract } from '../support/contract/bucket.contract.ts';
import { limitsContract } from '../support/contract/limits.contract.ts';
import { projectionContract } from '../support/contract/projection.contract.ts';
import { queryContract } from '../support/contract/query.contract.ts';
import { queueAdminContract } from '../support/contract/queue-admin.contract.ts';
import { receiverContract } from '../support/contract/receiver.contract.ts';
import { storeContract } from '../support/contract/store.contract.ts';
import { visibilityContract } from '../support/contract/visibility.contract.ts';
import { testTime } from '../support/job-rows.ts';
import { advanceTo } from '../support/sqs-events.ts';
import { TestWorker } from '../support/worker.ts';

visibilityContract('queues in memory', async () => {
  const clock = new VirtualClock(testTime(0));
  const random = new SeededRandom(1, clock);
  const queue = new MemoryQueue({
    name: 'orders.fifo',
    clock,
    random,
    visibilityTimeout: minutes(5),
  });
  return {
    visibility: createMemoryVisibility([queue]),
    queue: queue.arn,
    send: async (names) => {
      for (const name of names) queue.send({ body: name, group: name.charAt(0), dedupId: name });
    },
    receive: async () =>
      queue.receive(10).map(({ body, receiptHandle }) => ({ body, handle: receiptHandle })),
    delete: async (handle) => {
      queue.delete(handle);
    },
    wait: (duration) => advanceTo(clock, clock.now() + duration),
  };
});

queueAdminContract('queues in memory', async (bodies) => {
  const clock = new VirtualClock(testTime(0));
  const settings = { clock, random: new SeededRandom(1, clock), visibilityTimeout: minutes(5) };
  const queue = new MemoryQueue({ ...settings, name: 'orders.fifo' });
  const deadLetters = new MemoryQueue({ ...settings, name: 'orders-dead.fifo' });
  for (const body of bodies) queue.send({ body, group: body.charAt(0), dedupId: body });
  const admin = createMemoryQueueAdmin(() => [{ queue, deadLetters }]);
  return { admin, name: queue.name, async addMapping() {} };
});

receiverContract('queues in memory', async (bodies) => {
  const test = new TestWorker();
  test.send(...bodies);
  return { receiver: test.sqs, pass: (duration) => test.advance(duration / 1_000) };
});

const openStore = async () => ({
  prefix: 'p',
  store: new MemoryStore({
    own: {},
    jobs: { indexes: jobIndexes },
  }),
});

storeContract('the memory store', openStore);
queryContract('the memory store', openStore);
limitsContract('the memory store', openStore);
projectionContract('the memory store', openStore);

bucketContract('the memory bucket', async () => ({
  prefix: 'p',
  bucket: new MemoryBucket('results', new VirtualClock(testTime(0))),
}));
