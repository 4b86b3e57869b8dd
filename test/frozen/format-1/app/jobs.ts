import { days, defineJob, hours, isFailure, permanent, seconds } from 'lanekeeper';
import * as z from 'zod';
import type { Outside } from './outside.ts';
import { accounts } from './tables.ts';

const text = { contentType: 'text/plain' } as const;

/** Defines the jobs that have a group. */
export function defineOrderedJobs(outside: Outside) {
  const purchase = defineJob({
    name: 'purchase',
    input: z.object({ customer: z.string() }),
    group: ({ customer }) => customer,
    retry: { maxAttempts: 1 },
    async run(job) {
      await job.step('reserve', () => outside.call(`reserve ${job.key}`));
      const payment = await job.step('charge', (step) =>
        outside.charge(job.key, step.idempotencyKey),
      );
      await job.step('発送', (step) => outside.call(`ship ${job.key}`, step.idempotencyKey));
      return { payment };
    },
  });

  const payout = defineJob({
    name: 'payout',
    input: z.object({ seller: z.string(), cents: z.number() }),
    group: { name: 'sellers', key: ({ seller }) => seller, onFailure: 'block' },
    retry: { maxAttempts: 1 },
    async run(job) {
      outside.call(`pay ${job.key}`, job.idempotencyKey);
      return job.input.cents;
    },
  });

  const invoice = defineJob({
    name: 'invoice',
    input: z.object({ customer: z.string(), cents: z.number() }),
    group: ({ customer }) => customer,
    retry: { maxAttempts: 1 },
    async run(job) {
      const { cents } = job.input;
      outside.call(`bill ${job.key}`);
      const file = await job.writeFile('invoice.txt', `${cents} cents`, text);
      return job.complete({ file, output: { cents } });
    },
  });

  return { purchase, payout, invoice };
}

/** Defines the jobs that have a limit or a schedule. */
export function definePacedJobs(outside: Outside) {
  const render = defineJob({
    name: 'render',
    input: z.object({ tenant: z.string() }),
    limit: { key: ({ tenant }) => tenant, concurrency: 1 },
    async run(job) {
      outside.call(`render ${job.key}`);
      const file = await job.writeFile('page.txt', `by worker ${job.generation}`, text);
      return job.complete({ file });
    },
  });

  const crawl = defineJob({
    name: 'crawl',
    input: z.object({}),
    limit: { name: 'partner', rate: { count: 1, per: hours(1) } },
    run: async (job) => outside.call(`crawl ${job.key}`),
  });

  const report = defineJob({
    name: 'report',
    input: z.object({}),
    schedules: {
      nightly: { cron: '0 2 * * *', timeZone: 'Europe/Berlin', input: {}, overlap: 'queue' },
      digest: { cron: '0 1 * * *', input: {}, overlap: 'skip' },
    },
    async run(job) {
      await job.step('start', () => outside.call(`report ${job.key}`));
      await job.sleep('settle', hours(26));
    },
  });

  return { render, crawl, report };
}

/** Defines the jobs that wait for people, or for time to pass. */
export function defineWaitingJobs(outside: Outside) {
  const contract = defineJob({
    name: 'contract',
    input: z.object({ terms: z.string(), details: z.json().optional() }),
    notifications: { approval: z.object({ by: z.string() }) },
    codeVersion: 2,
    async run(job) {
      // The draft is too large for the job's row, so it is saved in S3.
      const draft = await job.step('черновик', () => {
        outside.call(`draft ${job.key}`);
        return 'clause '.repeat(600);
      });
      const checks = await job.step('check', () => [undefined, '\0ok', null]);
      const signed = await job.step('sign', () => job.writeFile('договор.txt', 'signed', text));
      const refusal = await job
        .step('notarize', () => {
          outside.call(`notarize ${job.key}`);
          throw permanent('no-notary', 'the notary is closed');
        })
        .catch((error: Error) => error.message);
      const first = await job.waitFor('approval', { timeout: days(2) });
      await job.sleep('cool-off', days(2));
      const second = await job.waitFor('approval', { as: 'second', timeout: seconds(30) });
      const output = {
        codeVersion: job.codeVersion,
        lengths: { terms: job.input.terms.length, draft: draft.length },
        checks: checks.map(String),
        refusal,
        approvals: [first, second].map((each) => each?.data.by ?? 'nobody'),
      };
      return job.complete({ files: { signed }, output });
    },
  });

  const reset = defineJob({
    name: 'reset',
    input: z.object({}),
    uses: [accounts],
    async run(job) {
      const account = await job.step('read', () => job.tables.get(accounts, { id: job.key }));
      await job.sleep('notice', hours(26));
      if (account) await job.commit('save', [{ put: accounts, item: { ...account, cents: 0 } }]);
    },
  });

  return { contract, reset };
}

/** Defines a parent and its children. */
export function defineFamily(outside: Outside) {
  const letter = defineJob({
    name: 'letter',
    input: z.object({ to: z.string(), delayHours: z.number() }),
    sharedQueue: 'post',
    async run(job) {
      const { to, delayHours } = job.input;
      if (delayHours > 0) await job.sleep('delay', hours(delayHours));
      outside.call(`write ${to}`);
      return `Dear ${to}`;
    },
  });

  const campaign = defineJob({
    name: 'campaign',
    input: z.object({ delays: z.array(z.number()), hasProof: z.boolean() }),
    uses: [letter],
    async run(job) {
      const request = (name: string | number, delayHours = 0) => ({
        input: { to: `${job.key}/${name}`, delayHours },
      });
      let proof = 'none';
      if (job.input.hasProof) {
        await job.submit('archive', letter, request('archive'));
        proof = await job.call('proof', letter, request('proof'));
      }
      const requests = job.input.delays.map((delay, index) => request(index, delay));
      const { succeeded, failed } = await job.all('letters', letter, requests, {
        allowFailures: true,
      });
      return { proof, succeeded, failed };
    },
  });

  return { letter, campaign };
}

/** Defines the jobs that depend on no other job. */
export function defineSingleJobs(outside: Outside) {
  const receipt = defineJob({
    name: 'receipt',
    input: z.object({ hasFile: z.boolean() }),
    retention: days(3),
    retry: { maxAttempts: 2 },
    async run(job) {
      outside.call(`print ${job.key}`);
      if (!job.input.hasFile) return job.complete({});
      return job.complete({ file: await job.writeFile('receipt.txt', 'paid', text) });
    },
  });

  const transcode = defineJob({
    name: 'transcode',
    input: z.object({}),
    runOn: 'container',
    async run(job) {
      outside.call(`transcode ${job.key}`);
      await job.progress({ percent: 40 });
    },
  });

  const loan = defineJob({
    name: 'loan',
    input: z.object({}),
    timeout: seconds(5),
    retry: { maxAttempts: 1 },
    async run(job) {
      const rating = await job
        .step('rate', () => outside.rate(job.key))
        .catch((error) => {
          if (isFailure(error, 'bank-down')) throw error;
          return 'unknown';
        });
      await job.step('file', () => outside.call(`file ${job.key} as ${rating}`));
      if (rating !== 'good') throw permanent('rejected', 'the loan was rejected');
    },
  });

  return { receipt, transcode, loan };
}
