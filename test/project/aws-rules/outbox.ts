import { PGlite } from '@electric-sql/pglite';
import { PGLiteSocketServer } from '@electric-sql/pglite-socket';
import { onAws } from '../../../lib/aws/index.ts';
import { createPostgres, fromPglite, postgresSchema } from '../../../lib/postgres/index.ts';
import { targets } from './shop/database.ts';
import { chore, label, requestLabels } from './shop/definitions.ts';

/** Serves a database whose outbox has a row for each target of the shop, and two jobs. */
export async function serveOutbox() {
  const db = await PGlite.create();
  await db.exec(postgresSchema);
  const postgres = createPostgres(
    { connect: () => fromPglite(db), targets },
    onAws({ targets: {} }),
  );
  await postgres.transaction(async (tx) => {
    await postgres.send(tx, 'returns', { group: 'b', body: 'small' });
    for (const target of ['queue', 'topic', 'bus'] as const)
      await postgres.send(tx, target, { group: 'a', body: { type: 'notice' } });
    await postgres.submit(tx, label, requestLabels('of-outbox')[0]);
    await postgres.submit(tx, chore, { key: 'of-outbox', input: null });
  });
  const server = new PGLiteSocketServer({ db, host: '127.0.0.1', port: 0, maxConnections: 5 });
  await server.start();
  return {
    url: `postgres://postgres@${server.getServerConn()}/postgres`,
    stop: () => server.stop().then(() => db.close()),
  };
}
