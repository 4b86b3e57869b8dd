import { listErrors } from '../core/error-chain.ts';
import { type Failure, permanent, transient, unavailable } from '../core/failure.ts';
import { describeError } from '../core/failure-text.ts';
import type { Backend } from '../ports/backend.ts';
import type { PostgresAdapter } from './adapters.ts';
import { postgresSchemaVersion } from './sql/schema.ts';

/** The process in which the database is used. `startLocal` puts its own environment in this place. */
export interface Host {
  readonly backend: Backend;
  /**
   * Runs a statement or a transaction. `killed` rejects if the worker crashes, and must then end the transaction, as
   * the server does when a real process dies.
   */
  readonly run: <T>(work: (killed?: Promise<never>) => Promise<T>) => Promise<T>;
  /** Begins each key of the tables `inbox` and `versions`. It is empty outside of tests. */
  readonly keyPrefix: string;
  readonly onSend?: () => void;
}

/** The user's client. It connects at the first statement, and calls the functions of the schema `lanekeeper`. */
export class Database<Tx = unknown> {
  host: Host;
  readonly #connect: () => PostgresAdapter<Tx> | Promise<PostgresAdapter<Tx>>;
  #adapter: Promise<PostgresAdapter<Tx>> | undefined;
  #hasCurrentSchema = false;

  constructor(connect: () => PostgresAdapter<Tx> | Promise<PostgresAdapter<Tx>>, backend: Backend) {
    this.#connect = connect;
    this.host = { backend, keyPrefix: '', run: (work) => work() };
  }

  /**
   * Calls an SQL function outside a transaction.
   *
   * @throws Failure `postgres-unreachable`, `postgres-schema-missing` or `postgres-forbidden`, or the client's own error
   */
  call<Result>(name: string, request: object = {}): Promise<Result> {
    return this.host.run(async () => {
      const adapter = await this.getAdapter();
      return this.#callChecked(adapter, adapter.client, name, request);
    });
  }

  /** Calls an SQL function in a transaction. */
  callIn<Result>(tx: Tx, name: string, request: object = {}): Promise<Result> {
    return this.host.run(async () => this.#callChecked(await this.getAdapter(), tx, name, request));
  }

  transaction<T>(work: (tx: Tx) => Promise<T>): Promise<T> {
    return this.host.run(async (killed) => {
      const adapter = await this.getAdapter();
      return adapter
        .transaction((tx) => (killed === undefined ? work(tx) : Promise.race([work(tx), killed])))
        .catch((error) => {
          throw error?.code === '25P02' ? ignoredErrorFailure(error) : error;
        });
    });
  }

  getAdapter(): Promise<PostgresAdapter<Tx>> {
    this.#adapter ??= openAdapter(this.#connect).catch((error) => {
      this.#adapter = undefined;
      throw error;
    });
    return this.#adapter;
  }

  /** The check uses the same `tx`, because a pool may have no second connection. */
  async #callChecked<Result>(adapter: PostgresAdapter<Tx>, tx: Tx, name: string, request: object) {
    try {
      if (!this.#hasCurrentSchema) checkVersion(await adapter.call(tx, 'version', '{}'));
      this.#hasCurrentSchema = true;
      return JSON.parse(await adapter.call(tx, name, JSON.stringify(request))) as Result;
    } catch (error) {
      throw explainError(error) ?? error;
    }
  }
}

async function openAdapter<Tx>(connect: () => PostgresAdapter<Tx> | Promise<PostgresAdapter<Tx>>) {
  let adapter: PostgresAdapter<Tx>;
  try {
    adapter = await connect();
  } catch (cause) {
    const message = `connect of createPostgres failed with ${describeError(cause)}`;
    throw unavailable('postgres-unreachable', message, { cause });
  }
  if (typeof adapter?.call === 'function' && typeof adapter.transaction === 'function')
    return adapter;
  // It is `unavailable`, so that messages wait for a correct deployment.
  throw unavailable(
    'setting-invalid',
    `connect of createPostgres must return an adapter, as in () => fromPg(pool), got ${adapter ? 'another object' : adapter}`,
  );
}

const schemaAdvice = 'Apply the output of "lanekeeper postgres sql" with your migration tool';

function checkVersion(version: string): void {
  if (Number(version) >= postgresSchemaVersion) return;
  throw unavailable(
    'postgres-schema-missing',
    `the schema "lanekeeper" has version ${version}, but this code needs ${postgresSchemaVersion}. ${schemaAdvice}`,
  );
}

/** Explains the errors that only our own statements can have. The codes are from PostgreSQL's appendix "Error Codes". */
function explainError(cause: unknown): Failure | undefined {
  // Prisma keeps the code as `originalCode`.
  const codes = listErrors(cause).flatMap(({ code, originalCode }) => [code, originalCode]);
  if (codes.includes('3F000') || codes.includes('42883'))
    return unavailable(
      'postgres-schema-missing',
      `the database lacks the schema "lanekeeper", or a part of it. ${schemaAdvice}`,
      { cause },
    );
  if (codes.includes('42501'))
    return unavailable(
      'postgres-forbidden',
      'the role of this connection may not use the schema "lanekeeper". Run "grant usage on schema lanekeeper to ROLE; grant execute on all functions in schema lanekeeper to ROLE"',
      { cause },
    );
  return codes.includes('25P02') ? ignoredErrorFailure(cause) : undefined;
}

function ignoredErrorFailure(cause: unknown): Failure {
  return transient(
    'sql-error-ignored',
    "a statement of this transaction has failed, and the code went on. PostgreSQL can't commit after that, so nothing was saved. Let the error through, or put the statement into a savepoint",
    { cause },
  );
}

export function noTransactionFailure(method: string, got: string): Failure {
  return permanent(
    'transaction-missing',
    `${method} needs an open transaction, got ${got}. Pass the tx of postgres.transaction or of your client's own transaction, and await the call before that ends`,
  );
}
