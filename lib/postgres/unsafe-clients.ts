/*
 * Refuses the clients with which SQL can commit twice or in part. The adapters call these checks before they use a
 * transaction. Single statements are safe, so the relay still sends the rows that are already in the outbox.
 *
 * The checks read internal fields of the ORMs. If a new version removes those fields, its client is accepted, and
 * half-transactions.postgres.test.ts fails.
 */

import { type Failure, unavailable } from '../core/failures/failure.ts';
import { makeUncatchable } from '../core/failures/uncatchable.ts';
import { toFields } from '../core/values/fields.ts';

/** A transaction of Postgres.js is a function with a `savepoint` method, and has `begin` only from version 4. */
export function checkPostgresJs(tx: unknown): void {
  if (typeof tx === 'function' && 'savepoint' in tx && !('begin' in tx))
    throw unsafeClientFailure(
      'Postgres.js 3 can commit your SQL twice after a lost connection. Upgrade the package "postgres" to version 4',
    );
}

export function checkDrizzle(tx: unknown): void {
  const connection = readPath(tx, 'session', 'client');
  checkPostgresJs(connection);
  checkQueryTimeout('Drizzle', readPath(connection, 'connectionParameters', 'query_timeout'));
}

export function checkTypeOrm(tx: unknown): void {
  const connection = readPath(tx, 'queryRunner', 'databaseConnection');
  checkQueryTimeout('TypeORM', readPath(connection, 'connectionParameters', 'query_timeout'));
}

/** Prisma hides its connections, so we read the settings of its pool. As in `pg`, a value in the URL wins. */
export function checkPrisma(prisma: unknown): void {
  const pool = toFields(readPath(prisma, '_engineConfig', 'adapter', 'config'));
  const [, urlQuery] = String(pool['connectionString']).split('?');
  const timeoutInUrl = new URLSearchParams(urlQuery).get('query_timeout');
  checkQueryTimeout('Prisma', timeoutInUrl ?? pool['query_timeout']);
}

/**
 * With the `query_timeout` of `pg`, these ORMs can save half of a transaction:
 * 1. A statement times out in the client, while the server is still working on it.
 * 2. The rollback waits behind that statement, times out too, and is never sent.
 * 3. The ORM reuses the connection, whose next commit saves the earlier statements of the failed transaction.
 */
function checkQueryTimeout(orm: string, timeout: unknown): void {
  if (Number(timeout) > 0)
    throw unsafeClientFailure(
      `the pool of ${orm} has a query_timeout of ${timeout} ms, with which ${orm} can commit half of a failed transaction. Remove query_timeout, and use statement_timeout instead`,
    );
}

function readPath(value: unknown, ...names: string[]): unknown {
  return names.reduce((parent, name) => toFields(parent)[name], value);
}

/** We report the mistake as an outage, so that messages and jobs wait until a corrected version is deployed. */
function unsafeClientFailure(message: string): Failure {
  return makeUncatchable(unavailable('setting-invalid', message));
}
