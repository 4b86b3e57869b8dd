// An app whose job and queues each submit a list of bills, which a conflicting job key can stop halfway.

import { defineJob, defineQueue } from 'lanekeeper';
import * as z from 'zod';

export const bill = defineJob({ name: 'bill', input: z.number(), async run() {} });

// The bills start late, so that the dump doesn't have their results and events.
export const startAt = new Date('2100-01-01');
const bills = ['first', 'taken'].map((key) => ({ key, input: 1, startAt }));

const billing = defineJob({
  name: 'billing',
  input: z.null(),
  uses: [bill],
  retry: { maxAttempts: 1 },
  run: (job) => job.submit('bills', bill, bills),
});

const defineRuns = (name: string, poison: 'block' | 'dead-letter') =>
  defineQueue({
    name,
    schema: z.string(),
    uses: [bill],
    poison,
    retry: { maxAttempts: 1 },
    async handle(_, { jobs }) {
      await jobs.submitMany(bill, bills);
    },
  });

export const app = {
  jobs: [billing, bill],
  queues: [defineRuns('blocking', 'block'), defineRuns('parking', 'dead-letter')],
} as const;
