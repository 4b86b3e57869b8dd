import * as v from 'valibot';
import { expectTypeOf, it } from 'vitest';
import { defineJob } from '../../../lib/index.ts';

it('a schedule takes the job’s input, or a function that computes it from the time of the run', () => {
  const cron = '0 2 * * *';
  defineJob({
    name: 'report',
    input: v.object({ format: v.picklist(['csv', 'pdf']) }),
    schedules: {
      fixed: { cron, input: { format: 'csv' } },
      computed: {
        cron,
        overlap: 'queue',
        input(runTime) {
          expectTypeOf(runTime).toEqualTypeOf<Date>();
          return { format: 'pdf' };
        },
      },
      // @ts-expect-error A computed input needs `overlap`.
      undecided: { cron, input: () => ({ format: 'csv' }) },
      // @ts-expect-error The schema has no such format.
      wrong: { cron, input: { format: 'xml' } },
    },
    run: async () => {},
  });
});
