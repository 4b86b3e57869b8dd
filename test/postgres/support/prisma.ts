import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '@prisma/client';
import type { PoolConfig } from 'pg';

/** The tables of schema.prisma. Prisma's own migrations need an engine that npm's registry doesn't have. */
export const prismaTables = `
  create table "Order" (id text primary key, "customerId" text not null, cents int not null);
  create table "Booking" (id serial primary key, "orderId" text not null, cents int not null);
  create table "Invoice" (number serial primary key, "orderId" text not null);`;

export function openPrisma(connectionString: string, settings: PoolConfig = {}): PrismaClient {
  return new PrismaClient({ adapter: new PrismaPg({ connectionString, ...settings }) });
}
