import { fifoHandler } from 'lanekeeper';
import { orderSchema, processOrder } from '../work.ts';

export const handler = fifoHandler({
  schema: orderSchema,
  handle: ({ body }, { signal }) => processOrder(body, signal),
});
