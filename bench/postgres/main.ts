// `npm run bench -- postgres`: what a message adds to a transaction, beside a plain outbox table and pg-boss.
// All use one server, which flushes each commit to the disk as a real one does.
import { Pool } from 'pg';
import { startServer } from '../../test/postgres/support/server.ts';
import { forEachConcurrently, measureDuration, measureInterleaved, roundTo } from '../measure.ts';
import { type Outbox, openOutboxes } from './outboxes.ts';

const server = await startServer({ fsync: 'on' });
const pool = new Pool({ connectionString: server.url, max: 8 });
try {
  await pool.query('create table orders (id bigserial primary key, customer text)');
  const { outboxes, stop } = await openOutboxes(pool, server.url);
  await compareTransactions(outboxes);
  await stop();
} finally {
  await pool.end();
  await server.stop();
}

async function compareTransactions(outboxes: Readonly<Record<string, Outbox>>): Promise<void> {
  const transactions = 200;
  let next = 0;
  for (const [connections, groups] of [
    [8, 1_000],
    [8, 1],
  ] as const) {
    const times = await measureEach(outboxes, 21, (outbox) =>
      measureDuration(() =>
        forEachConcurrently(range(transactions), connections, () =>
          outbox.transaction(async (tx) => {
            const customer = `customer-${next++ % groups}`;
            await tx.query('insert into orders (customer) values ($1)', [customer]);
            await outbox.send(tx, customer);
          }),
        ),
      ),
    );
    console.log(`One insert and one message. Connections: ${connections}, groups: ${groups}`);
    printTable(times, (time) => ({
      'ms a transaction': roundTo((time * connections) / transactions, 2),
      '× plain table': roundTo(time / Number(times['plain table']), 2),
    }));
  }
}

function measureEach(
  outboxes: Readonly<Record<string, Outbox>>,
  rounds: number,
  measure: (outbox: Outbox) => Promise<number>,
): Promise<Readonly<Record<string, number>>> {
  const measurements = Object.entries(outboxes).map(([name, outbox]) => [
    name,
    () => measure(outbox),
  ]);
  return measureInterleaved(Object.fromEntries(measurements), { rounds, runsPerRound: 1 });
}

function printTable(
  times: Readonly<Record<string, number>>,
  toRow: (time: number) => object,
): void {
  console.table(
    Object.fromEntries(Object.entries(times).map(([name, time]) => [name, toRow(time)])),
  );
}

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}
