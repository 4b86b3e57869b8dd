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
    /** Fetches and completes jobs until none is left, and returns their number. */
    async drain(): Promise<number> {
      for (let count = 0; ; ) {
        const jobs = await boss.fetch('orders', { batchSize: 500 });
        if (jobs.length === 0) return count;
        await boss.complete(
          'orders',
          jobs.map((job) => job.id),
        );
        count += jobs.length;
      }
    },
    stop: () => boss.stop(),
  };
}
