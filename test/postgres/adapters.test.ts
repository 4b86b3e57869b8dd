import { expect, it } from 'vitest';
import { fromPrisma } from '../../lib/postgres/adapters.ts';
import { createDatabase } from './support/database.ts';
import { openPrisma, prismaTables } from './support/prisma.ts';

it('calls a function inside a transaction of Prisma', async () => {
  const { url } = await createDatabase(`${prismaTables}
    create schema lanekeeper;
    create function lanekeeper.echo(request text) returns text return request`);
  const adapter = fromPrisma(openPrisma(url));

  expect(await adapter.transaction((tx) => adapter.call(tx, 'echo', '{}'))).toBe('{}');
});
