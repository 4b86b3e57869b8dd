// Runs the test of "Send messages from a PostgreSQL transaction", with the guide's other files beside it.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { postgresSchema } from 'lanekeeper/postgres';
import { afterAll, vi } from 'vitest';
import { examples } from '../docs/examples.ts';
import { prismaTables } from './support/prisma.ts';

const root = process.cwd();
// Inside the repository, its files find the packages.
const project = resolve('reports/postgres-guide');
const migrations = { '1_tables': prismaTables, '2_lanekeeper': postgresSchema };

for (const [name, sql] of Object.entries(migrations)) {
  mkdirSync(`${project}/prisma/migrations/${name}`, { recursive: true });
  writeFileSync(`${project}/prisma/migrations/${name}/migration.sql`, sql);
}
for (const { name, code } of examples) writeFileSync(`${project}/${name}`, code);
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(project, { recursive: true });
});

process.chdir(project);
await import(/* @vite-ignore */ `${project}/place-order.test.ts`).finally(() =>
  process.chdir(root),
);
