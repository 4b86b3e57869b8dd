import * as v from 'valibot';
import { defineConsumer, defineJob, defineQueue, minutes } from '../../../lib/index.ts';
import { startProject } from './project.ts';

/** Runs the job `paid-1` of the group `order-1`, which succeeds. The consumer `mailer` then fails on its event. */
export async function startOrders() {
  const broken = new Set(['order-1']);
  const work = async () => {
    if (broken.size > 0) throw new TypeError('a bug');
  };
  const pay = defineJob({
    name: 'pay',
    input: v.string(),
    group: { name: 'order', key: (order) => order },
    async run() {},
  });
  const retry = { maxAttempts: 2 };
  const mailer = defineConsumer({
    name: 'mailer',
    events: pay,
    poison: 'block',
    retry,
    handle: work,
  });
  const updates = defineQueue({
    name: 'updates',
    parse: String,
    poison: 'block',
    retry,
    handle: work,
  });
  const project = startProject({ jobs: [pay], consumers: [mailer], queues: [updates] });
  await project.local.jobs.submit(pay, { key: 'paid-1', input: 'order-1' });
  await project.local.clock.advance(minutes(10));
  return { ...project, updates, broken };
}
