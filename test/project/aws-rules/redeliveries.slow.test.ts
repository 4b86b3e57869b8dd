// Some requests are made only for a redelivery or a dead letter, and a worker carries on if they are denied.
//
// The relay of PostgreSQL is left out, because it never fails a message, and treats a redelivery like any wake-up.

import * as v from 'valibot';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Backend } from '../../../lib/core/ports/backend.ts';
import { busConsumerName, targets } from '../../../lib/core/stored/names.ts';
import {
  defineConsumer,
  defineJob,
  defineQueue,
  deltaProjection,
  hours,
  minutes,
  snapshotProjection,
} from '../../../lib/index.ts';
import { assembleParts } from '../../../lib/local/assemble.ts';
import { startEnvironment } from '../../../lib/local/start-local.ts';
import type { Definitions } from '../../../lib/plan/config/config.ts';
import { eventBusHandler } from '../../../lib/queues/consumers/event-bus.ts';
import { enforceRoles, planRoles } from './planned-roles.ts';

function fail(): never {
  throw new Error('a bug');
}

const order = defineJob({ name: 'order', input: v.null(), async run() {} });

describe.each(['lambda', 'container'] as const)('the planned role on %s', (runOn) => {
  const queue = { name: 'worker', schema: v.string(), runOn };
  const consumer = { name: 'worker', events: order, runOn };
  const projection = { name: 'board', table: 'board', events: order, change: fail };

  it.each([
    ['a FIFO queue', defineQueue({ ...queue, handle: fail })],
    ['a standard queue', defineQueue({ ...queue, fifo: false, handle: fail })],
    [
      'a queue with an inbox',
      defineQueue({ ...queue, inbox: { id: ({ body }) => body }, handle: fail }),
    ],
    ['a queue with handleBatch', defineQueue({ ...queue, handleBatch: fail })],
  ])('lets %s retry a message and dead-letter it', async (_, worker) => {
    const { local, finish } = start({ queues: [worker] });

    await local.queue(worker).send('a', { group: 'a' });

    expect(await finish()).toEqual(allAllowed);
  });

  it.each([
    ['a consumer', defineConsumer({ ...consumer, handle: fail })],
    ['a consumer with handleBatch', defineConsumer({ ...consumer, handleBatch: fail })],
    [
      'a snapshot projection',
      defineConsumer({ ...consumer, projections: [snapshotProjection(projection)] }),
    ],
    [
      'a delta projection',
      defineConsumer({ ...consumer, projections: [deltaProjection(projection)] }),
    ],
  ])('lets %s retry an event and dead-letter it', async (_, worker) => {
    const { local, finish } = start({ jobs: [order], consumers: [worker] });

    await local.jobs.submit(order, { key: 'a', input: null });

    expect(await finish()).toEqual(allAllowed);
  });

  it('lets a job retry its message, and dead-letter one that names no job', async () => {
    const { local, finish } = start({ jobs: [{ ...order, runOn }] });

    local.faults.outage('dynamodb', minutes(1));
    await local.jobs.submit(order, { key: 'a', input: null });
    await local.queue('job-order.fifo').send('no job', { group: 'b' });

    expect(await finish()).toEqual(allAllowed);
  });
});

describe('the planned role for eventBus', () => {
  it('lets the forwarder retry an event and dead-letter it', async () => {
    // Only a deployment has the forwarder, so a queue runs its code under its role.
    const queue = defineQueue({ name: 'worker', schema: v.string(), handle: fail });
    const role = planRoles({ jobs: [order] }, { eventBus: true })[busConsumerName];
    const { local, finish } = start(
      { queues: [{ ...queue, '~createHandler': eventBusHandler }] },
      { worker: role && { ...role, localName: 'worker.fifo' } },
    );

    await local.queue(queue).send('a', { group: 'a' });

    expect(await finish()).toEqual(allAllowed);
  });
});

const allAllowed = { denied: [], hasRetried: true, deadLetters: 1 };

function start(config: Definitions, roles = planRoles(config)) {
  const denied: string[] = [];
  const enforce = enforceRoles(roles, (text) => denied.push(text));
  const addBus = createFailingBus();
  const wrapBackend = (backend: Backend, name: string) => enforce(addBus(backend), name);
  const local = startEnvironment<string>(assembleParts(config, { wrapBackend }));
  onTestFinished(async () => local[Symbol.asyncDispose]());
  async function finish() {
    await local.clock.advance(hours(1));
    const hasRetried = local.telemetry('message-failed').length > 0;
    return { denied, hasRetried, deadLetters: local.telemetry('message-dead-lettered').length };
  }
  return { local, finish };
}

/** The bus is down twice, and then refuses the event. */
function createFailingBus() {
  let calls = 0;
  return (backend: Backend) => {
    const send: Backend['sender']['send'] = async (target, ...rest) =>
      target === targets.bus
        ? [{ kind: ++calls <= 2 ? 'outage' : 'refused', reason: 'planned' }]
        : backend.sender.send(target, ...rest);
    return { ...backend, sender: { ...backend.sender, send } };
  };
}
