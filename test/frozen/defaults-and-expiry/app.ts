// An app that stores what format 1 doesn't have: generated defaults, an erased child's step, the `expire` partition,
// and the mark of a parent that has completed with writes.

import { days, defineJob, hours } from 'lanekeeper';
import * as z from 'zod';

/** @param prefix - begins each generated code, so that a test can tell which release has generated it */
export function defineApp(prefix: string) {
  let count = 0;
  const code = z.string().default(() => `${prefix}-${++count}`);
  const vouchers = defineJob({
    name: 'vouchers',
    input: z.object({
      all: z.array(z.object({ code })),
      validUntil: z.coerce
        .date<string>()
        .default(() => new Date(prefix === 'old' ? '2030-01-01' : '2040-01-01')),
    }),
    async run(job) {
      await job.sleep('wait', hours(3));
      const { all, validUntil } = job.input;
      return { last: all.at(-1)?.code ?? null, year: validUntil.getUTCFullYear() };
    },
  });
  const lookUp = defineJob({ name: 'look-up', input: z.null(), run: async () => 'an address' });
  const caller = defineJob({
    name: 'caller',
    input: z.null(),
    uses: [lookUp],
    run: async (job) => void (await job.call('look', lookUp, { key: 'child', input: null })),
  });
  const report = defineJob({ name: 'report', input: z.null(), retention: days(1), async run() {} });
  const ship = defineJob({
    name: 'ship',
    input: z.null(),
    retry: { maxAttempts: 1 },
    run: () => Promise.reject(new TypeError('a bug')),
  });
  const basket = defineJob({
    name: 'basket',
    input: z.null(),
    uses: [ship, report],
    async run(job) {
      await job.all('ship', ship, [{ input: null }], { allowFailures: true });
      return job.complete({ writes: [{ submit: report, key: 'refund', input: null }] });
    },
  });
  const jobs = [vouchers, lookUp, caller, report, ship, basket];
  return { vouchers, lookUp, caller, report, basket, config: { jobs } };
}
