// Collects the defaults of `startLocal` and `simulate`, on which the results of users' tests depend.

import type { Context, SQSEvent } from 'aws-lambda';
import { type Definition, defineJob, defineQueue, fifoHandler, hours, seconds } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { simulate, startLocal } from 'lanekeeper/local';
import { emptyJob, emptyQueue } from './empty.ts';
import { valueFact } from './surface-file.ts';

const idle = defineQueue({ ...emptyQueue, name: 'idle' });

export async function collectLocalDefaults(): Promise<string[]> {
  return [
    ...(await observeClockAndSeed()),
    ...(await observeInvocations()),
    valueFact('startLocal', 'maxReceiveCount for handlers', await countReceives()),
    valueFact('simulate', 'firstSeed', await findFirstSeed()),
  ];
}

async function observeClockAndSeed(): Promise<string[]> {
  const draw = async (settings: { readonly seed?: number }): Promise<number> => {
    await using local = await startLocal({ queues: [idle], ...settings });
    return local.backend.random.fraction();
  };
  await using local = await startLocal({ queues: [idle] });
  return [
    valueFact('startLocal', 'now', new Date(local.clock.now()).toISOString()),
    valueFact(
      'startLocal',
      'seed',
      (await draw({})) === (await draw({ seed: 1 })) ? 1 : 'another value',
    ),
  ];
}

/** Gives a queue and a job a backlog of slow work, and looks at the invocations that start immediately. */
async function observeInvocations(): Promise<string[]> {
  const work = (): Promise<void> => local.clock.sleep(seconds(30));
  const orders = defineQueue({ ...emptyQueue, name: 'orders', handle: work });
  const invoice = defineJob({ ...emptyJob, name: 'invoice', run: work });
  const batchSizes = { queues: [] as number[], jobs: [] as number[] };
  const wrap = (definition: Definition) => {
    const handler = createHandler(definition);
    return (event: SQSEvent, context: Context) => {
      batchSizes[definition === orders ? 'queues' : 'jobs'].push(event.Records.length);
      return handler(event, context);
    };
  };
  await using local = await startLocal({ queues: [orders], jobs: [invoice], wrap });

  for (let i = 0; i < 40; i++) {
    await local.queue(orders).send(null, { group: `group-${i}` });
    await local.jobs.submit(invoice, { key: `inv-${i}`, input: null });
  }
  await local.clock.advance(seconds(10));

  return Object.entries(batchSizes).flatMap(([kind, sizes]) => [
    valueFact('startLocal', `workers for ${kind}`, sizes.length),
    valueFact('startLocal', `batchSize for ${kind}`, Math.max(...sizes)),
  ]);
}

async function countReceives(): Promise<number> {
  let receives = 0;
  const handle = (): Promise<void> => Promise.reject(new Error(`receive ${++receives} has failed`));
  const handler = fifoHandler({ ...emptyQueue, handle, observe: () => {} });
  await using local = await startLocal({ handlers: { 'orders.fifo': handler } });
  await local.queue('orders.fifo').send(null, { group: 'ada' });
  await local.clock.advance(hours(3));
  return receives;
}

async function findFirstSeed(): Promise<number | undefined> {
  const check = (): Promise<void> => Promise.reject(new Error('every run fails'));
  const result = await simulate({
    queues: [idle],
    seeds: 1,
    faults: [],
    scenario: async () => {},
    check,
  });
  return result.kind === 'failed' ? result.seed : undefined;
}
