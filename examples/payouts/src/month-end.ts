import { days, defineJob } from 'lanekeeper';
import * as z from 'zod';
import { post } from './bank.ts';
import { sellers } from './sellers.ts';
import { statement } from './statement.ts';

export const monthEnd = defineJob({
  name: 'month-end',
  input: z.object({ month: z.string() }),
  schedules: {
    monthly: {
      cron: '0 3 1 * *',
      input: (tick) => ({ month: new Date(+tick - days(1)).toISOString().slice(0, 7) }),
    },
  },
  uses: [sellers.readOnly, statement],
  async run(job) {
    const { month } = job.input;
    const rows = await job.step('sellers', () => job.tables.scan(sellers).toArray());
    const requests = rows.map(({ sellerId }) => ({ input: { month, sellerId } }));
    const { succeeded, failed } = await job.all('statements', statement, requests, {
      allowFailures: true,
    });
    await job.step('mail', (step) => post('mails', { month, succeeded, failed }, step));
  },
});
