// The shop's API, as a process that places one order.
import { postgres } from './db.ts';
import { invoice } from './invoice.ts';

const [orderId = 'order-1', invoiceKey = orderId] = process.argv.slice(2);
const body = { orderId, cents: 250 };

await postgres.transaction(async (tx) => {
  await tx.order.create({ data: { id: orderId, customerId: 'ada', cents: body.cents } });
  await postgres.send(tx, 'orders', { group: 'ada', body });
  await postgres.send(tx, 'warehouse', { group: 'ada', body });
  await postgres.submit(tx, invoice, { key: invoiceKey, input: { orderId } });
});
process.exit();
