import { defineQueue } from 'lanekeeper';
import { OrderPlaced, postgres } from './db.ts';

export const orders = defineQueue({
  name: 'orders',
  schema: OrderPlaced,
  uses: [postgres],
  handle: postgres.handleOnce('billing', async ({ body }, { tx }) => {
    await tx.booking.create({ data: body });
  }),
});
