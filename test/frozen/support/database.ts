/*
 * The PostgreSQL database of the frozen tests. Creating one takes seconds, so the tests of a file share it, one after
 * another, and later files start from a copy of its data directory.
 */

import { PGlite } from '@electric-sql/pglite';

let shared: PGlite | undefined;
let dataDirectory: Blob | undefined;

export async function openEmptyDatabase(): Promise<PGlite> {
  shared ??= await PGlite.create(dataDirectory ? { loadDataDir: dataDirectory } : {});
  dataDirectory ??= await shared.dumpDataDir('none');
  await shared.exec(
    'drop schema if exists lanekeeper cascade; drop schema public cascade; create schema public',
  );
  return shared;
}

/**
 * Call this at the end of each test file. An open database keeps a real timer of ten seconds, for which the simulated
 * clock of a later test would wait.
 */
export async function closeDatabase(): Promise<void> {
  await shared?.close();
  shared = undefined;
}
