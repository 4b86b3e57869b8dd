import { defineJob } from 'lanekeeper';
import * as z from 'zod';
import { sellers } from './sellers.ts';

export const statement = defineJob({
  name: 'statement',
  input: z.object({ month: z.string(), sellerId: z.string() }),
  uses: [sellers.readOnly],
  async run(job) {
    const { month, sellerId } = job.input;
    const paid = (await job.tables.get(sellers, { sellerId }))?.paid ?? 0;
    const file = await job.writeFile('statement.csv', `${month},${paid}\n`, {
      contentType: 'text/csv',
    });
    return job.complete({ file, output: { paid } });
  },
});
