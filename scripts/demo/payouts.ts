import { days, hours } from 'lanekeeper';
import { startLocal } from 'lanekeeper/local';
import { payout } from '../../functions/payouts/payout.ts';
import { fakePartner } from './partner.ts';
import { payoutRequests } from './requests.ts';

const introduction = `2. A job keeps its place while it waits

Ada requests two payouts, and Bob one. Ada's first needs an approval, and its worker will crash.

   day`;

/** Shows that a customer's jobs stay in order while the first one waits for two days and then loses its worker. */
export async function runPayouts(seed: number, print: (text: string) => void) {
  await using local = await startLocal({
    jobs: [payout],
    seed,
    observe({ kind }) {
      if (kind === 'job-crashed')
        tell('ada-1: its worker has crashed. The next one skips the payment, which was saved.');
    },
  });
  const start = local.clock.now();

  function tell(text: string): void {
    const day = 1 + Math.floor((local.clock.now() - start) / days(1));
    print(`${String(day).padStart(6)}  ${text}`);
  }

  const paid: unknown[] = [];
  using _bank = fakePartner(({ body: { reference } }) => {
    paid.push(reference);
    tell(`${reference}: is paid.`);
    return 200;
  });

  print(introduction);
  await local.jobs.submitMany(payout, payoutRequests);
  await local.clock.advance(hours(1));
  if ((await local.jobs.get(payout, 'ada-1'))?.status === 'waiting')
    tell('ada-1: waits for the approval, without a worker or a message.');
  if ((await local.jobs.get(payout, 'ada-2'))?.status === 'waiting')
    tell('ada-2: waits behind ada-1.');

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
