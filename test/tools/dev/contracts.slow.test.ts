import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll } from 'vitest';
import { sizeLimits } from '../../../lib/core/resources/timeouts-and-sizes.ts';
import { planQueue } from '../../../lib/plan/topology.ts';
import { drainQueue } from '../../local/queues.ts';
import { bucketContract } from '../../support/contract/bucket.contract.ts';
import { limitsContract } from '../../support/contract/limits.contract.ts';
import { queryContract } from '../../support/contract/query.contract.ts';
import { senderContract } from '../../support/contract/sender.contract.ts';
import { storeContract } from '../../support/contract/store.contract.ts';
import { visibilityContract } from '../../support/contract/visibility.contract.ts';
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
    wait: sleep,
  };
});
