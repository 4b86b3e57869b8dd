// A deployment in memory in which each `list` command has something to print.

import { defineJob, defineQueue, minutes, permanent, seconds } from 'lanekeeper';
import { onTestFinished } from 'vitest';
import { createCli } from '../../support/cli.ts';
import { startLocalSource } from '../../support/local-source.ts';
import { emptyJob, emptyQueue } from './empty.ts';

const decline = (): Promise<void> => Promise.reject(permanent('declined', 'the card was declined'));

/** The job `inv-1` has failed, its event can't be published, and the queue `orders` has a dead letter. */
export async function startIncident(): Promise<{ readonly run: ReturnType<typeof createCli> }> {
  const invoice = defineJob({ ...emptyJob, name: 'invoice', group: () => 'ada', run: decline });
  const orders = defineQueue({ ...emptyQueue, name: 'orders', handle: decline });
  const idle = defineQueue({ ...emptyQueue, name: 'idle' });
  const { local, source } = startLocalSource({ jobs: [invoice], queues: [orders, idle] });
  onTestFinished(async () => local[Symbol.asyncDispose]());

  local.faults.outage('events', minutes(60));
  await local.jobs.submit(invoice, { key: 'inv-1', input: null });
  await local.queue(orders).send(null, { group: 'ada' });
  await local.clock.advance(seconds(90));
  return { run: createCli(source) };
}
