import { defineQueue } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { orderSchema, processOrder } from '../work.ts';

export const handler = createHandler(
  defineQueue({
    name: 'orders',
    schema: orderSchema,
    handle: ({ body }, { signal }) => processOrder(body, signal),
  }),
);
