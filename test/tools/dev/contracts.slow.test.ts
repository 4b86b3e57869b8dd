import { randomUUID } from 'node:crypto';
import { afterAll } from 'vitest';
import { sizeLimits } from '../../lib/core/resources.ts';
import { planQueue } from '../../lib/plan/topology.ts';
import { bucketContract } from '../contract/bucket.contract.ts';
import { limitsContract } from '../contract/limits.contract.ts';
import { queryContract } from '../contract/query.contract.ts';
import { senderContract } from '../contract/sender.contract.ts';
import { storeContract } from '../contract/store.contract.ts';
import { visibilityContract } from '../contract/visibility.contract.ts';
import { drainQueue } from '../local/queues.ts';
import { serveServices } from './services.ts';

const served = await serveServices();
const { store, bucket, sender, visibility } = served.backend;
await served.deploy({ tables: ['own'] });
afterAll(() => served[Symbol.asyncDispose]());

const name = 'lanekeeper dev over HTTP';

async function createQueue() {
  const spec = planQueue({ kind: 'queue', name: randomUUID() });
  const { resources } = await served.deploy({ tables: ['own'], queues: [spec] });
  return served.services.findQueue(resources.queues[spec.localName]?.arn ?? '');
}

storeContract(name, async () => ({ prefix: 'store', store }));
queryContract(name, async () => ({ prefix: 'query', store }));
limitsContract(name, async () => ({ prefix: 'limits', store }));
bucketContract(name, async () => ({ prefix: 'p', bucket }));

senderContract(name, async () => {
  const queue = await createQueue();
  const maxBytes = sizeLimits.sqsMessage;
  return { sender, target: queue.arn, maxBytes, arrived: async () => drainQueue(queue) };
});

visibilityContract(name, async () => {
  const queue = await createQueue();
  return {
    visibility,
    queue: queue.arn,
    async send(bodies) {
      for (const body of bodies) queue.send({ body, group: body.charAt(0), dedupId: body });
    },
    receive: async () =>
      queue.receive(10).map(({ body, receiptHandle }) => ({ body, handle: receiptHandle })),
    delete: async (handle) => void queue.delete(handle),
  };
});
