import { days, defineJob, hours, permanent } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import * as z from 'zod';

const requests = [
  { key: 'ada-1', input: { customer: 'Ada', needsApproval: true } },
  { key: 'ada-2', input: { customer: 'Ada', needsApproval: false } },
  { key: 'bob-1', input: { customer: 'Bob', needsApproval: false } },
];

const introduction = `1. Order per customer

Ada requests two payouts, and Bob one. Ada's first needs an approval, and its worker will crash.

  day`;

/** Shows that a customer's jobs stay in order while the first one waits for two days and then loses its worker. */
export async function runPayouts(seed: number, print: (text: string) => void) {
  const paid: string[] = [];
  const payout = definePayout(tell, paid);
  await using local = await startLocal({
    jobs: [payout],
    seed,
    observe({ kind }) {
      if (kind === 'job-crashed') tell('ada-1: its worker has crashed, so the job is retried.');
    },
  });
  const start = local.clock.now();

  function tell(text: string): void {
    const day = 1 + Math.floor((local.clock.now() - start) / days(1));
    print(`${String(day).padStart(5)}  ${text}`);
  }

  print(introduction);
  await local.jobs.submitMany(payout, requests);
  await local.clock.advance(hours(1));
  const second = await local.jobs.get(payout, 'ada-2');
  if (second?.status === 'waiting')
    tell('ada-2: waits for its turn, without a worker or a message.');

  await local.clock.advance(days(2));
  local.faults.crash({ at: 'complete', when: 'before' });
  tell('ada-1: is approved.');
  await local.jobs.notify(payout, 'ada-1', { name: 'approved', id: 'manager', data: {} });
  await local.runUntilIdle();

  const isInOrder = paid.join() === 'bob-1,ada-1,ada-2';
  print(
    isInOrder
      ? "\n✓ Each was paid once. Ada's stayed in order, and Bob didn't wait for her.\n"
      : `\n✗ They were paid in this order: ${paid.join(', ')}\n`,
  );
  return { paid, isInOrder };
}

function definePayout(tell: (text: string) => void, paid: string[]) {
  return defineJob({
    name: 'payout',
    input: z.object({ customer: z.string(), needsApproval: z.boolean() }),
    group: ({ customer }) => customer,
    notifications: { approved: z.object({}) },
    async run(job) {
      if (job.input.needsApproval) {
        await job.step('ask', () => tell(`${job.key}: waits for the approval.`));
        const approval = await job.waitFor('approved', { timeout: days(7) });
        if (approval === undefined) throw permanent('not-approved', 'nobody answered');
      }
      await job.step('pay', () => {
        paid.push(job.key);
        tell(`${job.key}: is paid.`);
      });
    },
  });
}
