import {
  type Duration,
  days,
  defineJob,
  defineQueue,
  httpFailure,
  minutes,
  permanent,
  seconds,
  transient,
} from 'lanekeeper';
import * as z from 'zod';

const Transfer = z.object({ sellerId: z.string(), cents: z.number(), iban: z.string() });
const seller = {
  name: 'seller',
  key: ({ sellerId }: { sellerId: string }) => sellerId,
  onFailure: 'block',
} as const;

/** Defines a marketplace that pays its sellers. `work` lets time pass, as a call to another system would. */
export function defineMarketplace(work: (duration: Duration) => Promise<void>) {
  const payout = defineJob({
    name: 'payout',
    input: Transfer,
    group: seller,
    notifications: { confirmation: z.object({ reference: z.string() }) },
    async run(job) {
      await job.step('reserve', () => work(seconds(0.18)));
      await job.step('transfer', async () => {
        await work(seconds(0.94));
        if (job.input.iban === 'DE00')
          throw permanent('iban-rejected', 'the bank does not know this IBAN');
        return { reference: `T-${job.key}` };
      });
      if (job.input.cents > 100_000) await job.waitFor('confirmation', { timeout: days(2) });
      return { paid: job.input.cents };
    },
  });

  const refund = defineJob({
    name: 'refund',
    input: Transfer,
    group: seller,
    limit: { name: 'bank', concurrency: 3 },
    runOn: 'container',
    timeout: minutes(15),
    run: () => work(minutes(12)),
  });

  const statement = defineJob({
    name: 'statement',
    input: z.object({ number: z.number() }),
    limit: { name: 'pdf-renderer', concurrency: 25 },
    async run({ input }) {
      await work(seconds(2));
      if (input.number % 4 === 3) throw permanent('no-address', 'the seller has no address');
    },
  });

  const monthEnd = defineJob({
    name: 'month-end',
    input: z.object({ month: z.string(), currency: z.string(), minimumCents: z.number() }),
    group: { name: 'ledger', key: () => 'accounting' },
    notifications: { approval: z.object({ by: z.string() }) },
    uses: [statement],
    runOn: 'container',
    retry: { maxAttempts: 8, baseDelay: minutes(4), maxDelay: minutes(30) },
    async run(job) {
      const sellers = await job.step('list-sellers', () => work(seconds(0.412)).then(() => 12));
      const requests = Array.from({ length: sellers }, (_, number) => ({
        key: `seller-01${10 + number}`,
        input: { number },
      }));
      await job.all('statements', statement, requests, { allowFailures: true });
      await job.step('add-totals', () => work(seconds(0.096)).then(() => ({ cents: 1_204_400 })));
      await job.waitFor('approval', { timeout: days(1) });
      await job.step('upload', async () => {
        await work(seconds(0.64));
        throw transient('sftp-refused', 'the server refused the upload', {
          cause: createUploadError(),
        });
      });
    },
  });

  const invoice = defineJob({
    name: 'invoice',
    input: z.object({}),
    retry: { maxAttempts: 1 },
    run: () => Promise.reject(new TypeError("Cannot read properties of undefined (reading 'vat')")),
  });

  const outage = {
    status: 503,
    url: 'https://crm.example',
    headers: new Headers({ 'retry-after': '1200' }),
  };
  const syncCrm = defineJob({
    name: 'sync-crm',
    input: z.object({}),
    run: () => Promise.reject(httpFailure(outage)),
  });

  const settlement = defineJob({
    name: 'settlement',
    input: z.object({}),
    schedules: {
      nightly: {
        cron: '30 2 * * *',
        timeZone: 'Europe/Berlin',
        input: () => ({}),
        overlap: 'skip',
      },
    },
    run: () => work(seconds(4)),
  });

  const Message = z.object({ reference: z.string() });
  const webhooks = defineQueue({
    name: 'webhooks',
    schema: Message,
    poison: 'block',
    handle: () => Promise.reject(createUploadError()),
  });
  const mails = defineQueue({
    name: 'mails',
    schema: Message,
    poison: 'dead-letter',
    async handle() {},
  });
  const exports = defineQueue({ name: 'exports', schema: Message, async handle() {} });

  return {
    jobs: { payout, refund, statement, monthEnd, invoice, syncCrm, settlement },
    queues: { webhooks, mails, exports },
  };
}

/** Its stack is the same on every machine, so the docs' pictures show no local path. */
function createUploadError(): Error {
  const error = new TypeError("Cannot read properties of undefined (reading 'path')");
  error.stack = [
    `TypeError: ${error.message}`,
    '    at buildTarget (src/sftp.ts:31:24)',
    '    at uploadReport (src/sftp.ts:12:18)',
    '    at run (src/month-end.ts:44:11)',
    '    at process.processTicksAndRejections (node:internal/process/task_queues:105:5)',
  ].join('\n');
  return error;
}
