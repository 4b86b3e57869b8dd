import { PgBoss } from 'pg-boss';

interface Connection {
  query(text: string, values?: unknown[]): Promise<{ rows: unknown[] }>;
}

/** Starts pg-boss with a queue that keeps the order within each key. Its maintenance is off, so that it doesn't disturb. */
export async function startPgBoss(connectionString: string) {
  const boss = await new PgBoss({ connectionString, supervise: false, schedule: false }).start();
  await boss.createQueue('orders', { policy: 'key_strict_fifo' });
  return {
    send: (tx: Connection, group: string, body: object) =>
      boss.send('orders', body, {
        singletonKey: group,
        db: { executeSql: (text, values) => tx.query(text, values) },
      }),
    stop: () => boss.stop(),
  };
}
