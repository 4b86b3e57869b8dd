import { type Duration, defineJob } from 'lanekeeper';
import { orderSchema, processOrder } from './work.ts';

export const defineOrderJob = (timeout: Duration) =>
  defineJob({
    name: 'order',
    input: orderSchema,
    timeout,
    run: ({ input, signal }) => processOrder(input, signal),
  });
