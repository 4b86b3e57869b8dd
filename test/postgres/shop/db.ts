import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '@prisma/client';
import { onAws } from 'lanekeeper/aws';
import { createPostgres, fromPrisma } from 'lanekeeper/postgres';
import * as v from 'valibot';

export const OrderPlaced = v.object({ orderId: v.string(), cents: v.number() });

// The pool never closes an idle connection, so a command that waited for it would never end.
const openPrisma = () =>
  new PrismaClient({
    adapter: new PrismaPg({ connectionString: process.env['DATABASE_URL'], idleTimeoutMillis: 0 }),
  });

/** The config has a queue for `orders`, but none for `warehouse`. */
export const postgres = createPostgres(
  {
    connect: () => fromPrisma(openPrisma()),
    targets: { orders: OrderPlaced, warehouse: OrderPlaced },
  },
  onAws(),
);
