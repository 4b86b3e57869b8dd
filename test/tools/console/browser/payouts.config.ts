import {
  type Duration,
  days,
  defineConfig,
  defineJob,
  defineQueue,
  hours,
  minutes,
  permanent,
  transient,
} from 'lanekeeper';
import * as v from 'valibot';

const plans = ['succeed', 'fail', 'retry', 'sleep', 'confirm', 'delegate', 'work'] as const;

/** `plan` says what a job does. It puts `note` into all of its data that may be personal. */
const input = v.object({ seller: v.string(), plan: v.picklist(plans), note: v.string() });

export type Input = v.InferOutput<typeof input>;

const group = { name: 'seller', key: ({ seller }: Input) => seller, onFailure: 'block' } as const;

/** @param sleep - stands for slow work, which on a manual clock must be a sleep on that clock */
export function definePayouts(sleep: (duration: Duration, signal: AbortSignal) => Promise<void>) {
  const review = defineJob({
    name: 'review',
    input,
    run: (job) => job.sleep('think', hours(3)),
  });

  const payout = defineJob({
    name: 'payout',
    input,
    group,
    notifications: { confirmation: v.object({}) },
    uses: [review],
    async run(job) {
      const { plan, note } = job.input;
      await job.step('reserve', () => `reserved ${note}`);
      await job.progress(note);
      if (plan === 'sleep') await job.sleep('cool-off', hours(3));
      if (plan === 'confirm') await job.waitFor('confirmation', { timeout: days(2) });
      if (plan === 'delegate') await job.call('check', review, { key: 'review', input: job.input });
      await job.step('pay', function callBank({ generation }) {
        // The stack trace is that of the cause, and begins with its name.
        const cause = Object.assign(new Error(), { name: `BankError ${note}` });
        if (plan === 'fail') throw permanent('iban-rejected', `rejected ${note}`, { cause });
        if (plan === 'retry' && generation <= 2)
          throw transient('bank-busy', `busy ${generation} ${note}`, {
            cause,
            retryAfter: minutes(10),
          });
      });
      return { note };
    },
  });

  const transfer = defineJob({
    name: 'transfer',
    input,
    group,
    limit: { name: 'bank', concurrency: 1 },
    timeout: minutes(15),
    async run({ input, signal }) {
      if (input.plan === 'work') await sleep(minutes(10), signal);
      signal.throwIfAborted();
    },
  });

  const letter = defineJob({
    name: 'letter',
    input,
    group,
    limit: { name: 'post', rate: { count: 1, per: hours(1) } },
    async run() {},
  });

  return {
    jobs: [payout, review, transfer, letter],
    queues: [defineFailingQueue('mails')],
  };
}

function defineFailingQueue(name: string) {
  return defineQueue({
    name,
    schema: v.object({ note: v.string() }),
    async handle({ body }) {
      throw permanent('address-unknown', `unknown ${body.note}`);
    },
  });
}

export default defineConfig(definePayouts(async () => {}));
