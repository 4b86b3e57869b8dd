import { postgresSchema } from 'lanekeeper/postgres';
import { pool } from './db.ts';

const tables = `
  create table if not exists stock (
    product text primary key,
    count int not null check (count >= 0)
  );
  create table if not exists orders (
    id text primary key,
    product text not null,
    count int not null,
    status text not null default 'open' check (status in ('open', 'confirmed', 'closed')),
    payment_id text
  );
  insert into stock values ('ticket', 100) on conflict do nothing;`;

/** Stands for your migration tool. The stack runs it in each deployment that changes it. */
export async function handler(): Promise<void> {
  await pool.query(postgresSchema);
  await pool.query(tables);
}

if (import.meta.main) await handler().finally(() => pool.end());
