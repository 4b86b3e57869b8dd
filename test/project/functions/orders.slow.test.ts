// The guide on PostgreSQL quotes this test. The order service's other tests run on a real server, in test/postgres.
import { PGlite } from '@electric-sql/pglite';
import { PGLiteSocketServer } from '@electric-sql/pglite-socket';
import { startLocal } from 'lanekeeper/local';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { api } from '../../../functions/orders/api.ts';
import { pool } from '../../../functions/orders/db.ts';
import config from '../../../functions/orders/lanekeeper.config.ts';
import { handler as migrate } from '../../../functions/orders/migrate.ts';
import { fakePartner } from '../../../scripts/demo/partner.ts';

beforeEach(() => {
  const provider = fakePartner(() => 200);
  return () => {
    provider[Symbol.dispose]();
    vi.unstubAllEnvs();
  };
});

it('confirms an order whose payment comes before its job exists', async () => {
  const db = await PGlite.create();
  const server = new PGLiteSocketServer({ db, port: 0, maxConnections: pool.options.max });
  await server.start();
  onTestFinished(async () => {
    await pool.end();
    await server.stop();
    await db.close();
  });
  vi.stubEnv('PGHOST', '127.0.0.1');
  vi.stubEnv('PGPORT', server.getServerConn().split(':')[1]);
  vi.stubEnv('PGUSER', 'postgres');
  await migrate();
  await using local = await startLocal(config);

  await api.request('/orders/1', { method: 'PUT', body: '{"product":"ticket","count":2}' });
  await api.request('/payments', { method: 'POST', body: '{"id":"p1","orderId":"1"}' });
  await local.runUntilIdle();

  expect((await pool.query('select status from orders')).rows).toEqual([{ status: 'confirmed' }]);
});
