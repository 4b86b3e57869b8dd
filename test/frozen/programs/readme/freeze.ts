// src/freeze.ts
import { text } from 'node:stream/consumers';
import { minutes } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { invoice, mailer, orders } from './shop.ts';

const local = await startLocal({ queues: [orders], jobs: [invoice], consumers: [mailer] });
const worker = local.faults.freeze({ at: 'complete', when: 'before' });

await local.queue(orders).send({ id: 'order-1', customerId: 'ada', dollars: 20 }, { group: 'ada' });
await local.clock.advance(minutes(10));

console.log('worker 1 wakes up, and tries to save its result');
worker.thaw();
await local.runUntilIdle();

const job = await local.jobs.get(invoice, 'order-1');
if (job?.status === 'succeeded' && job.file) console.log(`result: ${await text(job.file.open())}`);
