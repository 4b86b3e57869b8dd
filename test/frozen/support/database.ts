import { PGlite } from '@electric-sql/pglite';

/** PostgreSQL takes seconds to start, so the tests of one process share it. They run one after another. */
let shared: PGlite | undefined;

export async function openEmptyDatabase(): Promise<PGlite> {
  shared ??= new PGlite();
  await shared.exec(
    'drop schema if exists lanekeeper cascade; drop schema public cascade; create schema public',
  );
  return shared;
}
