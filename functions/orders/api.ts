// An error that is thrown in a transaction rolls it back, together with the jobs that it has submitted.
import { Logger } from '@aws-lambda-powertools/logger';
import { handle } from '@hono/aws-lambda';
import { Hono } from 'hono';
import { HTTPException } from 'hono/http-exception';
import type { PoolClient } from 'pg';
import * as z from 'zod';
import { checkout, closeOrder, refund } from './checkout.ts';
import { pool, postgres } from './db.ts';

const Id = z.string().regex(/^[\w-]{1,80}$/, 'an id has 1 to 80 letters, digits, "_" or "-"');
const Order = z.object({ product: Id, count: z.int().min(1).max(1_000) });
const Payment = z.object({ id: Id, orderId: Id });

const log = new Logger({ serviceName: 'orders' });

export const api = new Hono();
export const handler = handle(api);

// The caller chooses the id, so it can repeat a request whose answer was lost.
api.put('/orders/:id', async (c) => {
  const id = parse(Id, c.req.param('id'));
  const order = parse(Order, await c.req.json().catch(refuseBody));
  const isNew = await postgres.transaction((tx) => placeOrder(tx, id, order));
  return c.body(null, isNew ? 202 : 200);
});

// This reads the order's row, which exists as soon as the order is placed. Its job exists only a moment later.
api.get('/orders/:id', async (c) => {
  const id = parse(Id, c.req.param('id'));
  const query = 'select product, count, status from orders where id = $1';
  const { rows } = await pool.query(query, [id]);
  if (rows[0] === undefined) throw createNotFound(id);
  return c.json(rows[0]);
});

api.delete('/orders/:id', async (c) => {
  const id = parse(Id, c.req.param('id'));
  await postgres.transaction((tx) => cancelOrder(tx, id));
  return c.body(null, 204);
});

// The payment provider's webhook, which may come more than once.
api.post('/payments', async (c) => {
  const payment = parse(Payment, await c.req.json().catch(refuseBody));
  await postgres.transaction((tx) => receivePayment(tx, payment));
  return c.body(null, 204);
});

api.onError((error, c) => {
  if (error instanceof HTTPException) return c.json({ message: error.message }, error.status);
  // Only the stack is logged, because an error of PostgreSQL can carry a row with user data.
  log.error('request failed', { stack: error.stack });
  return c.json({ message: 'the request failed. It is safe to send it again' }, 500);
});

/** Saves the order, reserves its items and submits its checkout. Returns false for a repeated request. */
async function placeOrder(tx: PoolClient, id: string, order: z.infer<typeof Order>) {
  const { product, count } = order;
  const inserted = await tx.query(
    'insert into orders (id, product, count) values ($1, $2, $3) on conflict do nothing',
    [id, product, count],
  );
  if (inserted.rowCount === 0) {
    const saved = await lockOrder(tx, id);
    if (saved.product === product && saved.count === count) return false;
    throw new HTTPException(409, { message: `order ${id} has other items. Use a new id` });
  }

  const reserved = await tx.query(
    'update stock set count = count - $2 where product = $1 and count >= $2',
    [product, count],
  );
  if (reserved.rowCount === 0)
    throw new HTTPException(409, { message: `fewer than ${count} of "${product}" are in stock` });
  await postgres.submit(tx, checkout, { key: id, input: order });
  return true;
}

async function cancelOrder(tx: PoolClient, id: string): Promise<void> {
  const { status } = await lockOrder(tx, id);
  if (status === 'closed') return;
  if (status === 'confirmed')
    throw new HTTPException(409, { message: `order ${id} is already confirmed` });
  await closeOrder(tx, id);
  await postgres.cancel(tx, checkout, id, { reason: 'the buyer has cancelled the order' });
}

/** An open order keeps its first payment. Any other payment is refunded. */
async function receivePayment(tx: PoolClient, { id, orderId }: z.infer<typeof Payment>) {
  const order = await lockOrder(tx, orderId);
  if (order.payment_id === id) return;
  if (order.status === 'open' && order.payment_id === null) {
    await tx.query('update orders set payment_id = $2 where id = $1', [orderId, id]);
    await postgres.notify(tx, checkout, orderId, { name: 'paid', id, data: null });
  } else {
    await postgres.submit(tx, refund, { key: id, input: null });
  }
}

/** Reads an order, and keeps others from changing it until the transaction ends. */
async function lockOrder(tx: PoolClient, id: string) {
  const { rows } = await tx.query<{
    product: string;
    count: number;
    status: 'open' | 'confirmed' | 'closed';
    payment_id: string | null;
  }>('select * from orders where id = $1 for update', [id]);
  if (rows[0] === undefined) throw createNotFound(id);
  return rows[0];
}

function parse<T>(schema: z.ZodType<T>, value: unknown): T {
  const result = schema.safeParse(value);
  if (!result.success) throw new HTTPException(400, { message: z.prettifyError(result.error) });
  return result.data;
}

function refuseBody(): never {
  throw new HTTPException(400, { message: 'the body must be JSON' });
}

function createNotFound(id: string): HTTPException {
  return new HTTPException(404, { message: `there is no order ${id}` });
}
