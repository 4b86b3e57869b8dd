import * as v from 'valibot';
import { defineJob, minutes, permanent } from '../../../lib/index.ts';

/** What happens to a job on its way. The last two end its process with SIGKILL. */
export const mishaps = ['none', 'sleep', 'error', 'killed-in-run', 'killed-after-end'] as const;

const input = v.object({
  account: v.string(),
  mishap: v.picklist(mishaps),
  /** The key of the job that was submitted to the account before this one. */
  previous: v.optional(v.string()),
});

/** Defines two different jobs that share their groups. A job fails if it starts before the previous one has succeeded. */
export function defineAccountJobs(hasSucceeded: (key: string) => Promise<boolean>) {
  const define = (name: string) =>
    defineJob({
      name,
      input,
      group: { name: 'account', key: ({ account }) => account },
      async run(job) {
        const { mishap, previous } = job.input;
        const isInOrder = await job.step('check', async () => !previous || hasSucceeded(previous));
        if (!isInOrder)
          throw permanent('overtook', `${job.key} started before ${previous} had ended`);
        if (mishap === 'sleep') await job.sleep('pause', minutes(2));
        if (job.generation === 1) disturbAttempt(mishap);
      },
    });
  return { deposit: define('deposit'), payout: define('payout') };
}

function disturbAttempt(mishap: (typeof mishaps)[number]): void {
  if (mishap === 'error') throw new Error('the bank is busy');
  if (mishap === 'killed-in-run') process.kill(process.pid, 'SIGKILL');
}

/** Keys have the form `<kind> <number> <mishap>`. */
export const getKind = (key: string) => (key.startsWith('deposit') ? 'deposit' : 'payout');
