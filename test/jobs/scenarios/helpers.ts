import type { Row, StoreWrite } from '../../../lib/core/ports/store.ts';
import { jobIndexesWithTenants, tables } from '../../../lib/core/stored/names.ts';
import { countRowBytes } from '../../../lib/core/values/dynamodb-json.ts';
import { assembleParts, type SimulationHooks } from '../../../lib/local/assemble.ts';
import type { LocalSettings } from '../../../lib/local/local-environment.ts';
import { startEnvironment } from '../../../lib/local/start-local.ts';

/** Starts a local environment that counts its requests to the table `jobs`, and shows that table's rows. */
export function startMetered(settings: LocalSettings<never, 'manual'>, hooks?: SimulationHooks) {
  const parts = assembleParts(settings, hooks);
  const { store } = parts;
  const meter = { requests: 0, writeUnits: 0 };
  const { read, query, commit } = {
    read: store.read.bind(store),
    query: store.query.bind(store),
    commit: store.commit.bind(store),
  };
  const findRows = (writes: readonly StoreWrite[]) =>
    writes.map(({ table, key }) => store.rawRow(table, key));
  store.read = (table, key) => {
    meter.requests += 1;
    return read(table, key);
  };
  store.query = (table, selection) => {
    meter.requests += 1;
    return query(table, selection);
  };
  store.commit = async (writes, scope) => {
    const before = findRows(writes);
    const committing = commit(writes, scope);
    const after = findRows(writes);
    meter.requests += 1;
    for (const [index, row] of after.entries())
      meter.writeUnits += countWriteUnits(before[index], row, writes.length > 1);
    return committing;
  };
  const listSemaphoreRows = () =>
    store.rawRows(tables.jobs).filter(({ sk }) => /^(slot|waiting)#/.test(String(sk)));
  return Object.assign(startEnvironment<never>(parts), { meter, parts, listSemaphoreRows });
}

/**
 * DynamoDB charges a unit for each KB of the larger of the old and the new row, twice in a transaction, and also for a
 * write that it refuses. An index costs a unit for each entry that is added, removed or changed.
 */
function countWriteUnits(before: Row = {}, after: Row = {}, isTransaction: boolean): number {
  const bytes = Math.max(1, countRowBytes(before), countRowBytes(after));
  const indexUnits = jobIndexesWithTenants.map(({ key, projects }) => {
    const select = (row: Row, fields: readonly string[]) =>
      row[key.pk] === undefined ? '' : JSON.stringify(fields.map((field) => row[field]));
    const keys = [before, after].map((row) => select(row, [key.pk, key.sk]));
    if (keys[0] !== keys[1]) return keys.filter(Boolean).length;
    return select(before, projects) === select(after, projects) ? 0 : 1;
  });
  return indexUnits.reduce((a, b) => a + b, Math.ceil(bytes / 1_024) * (isTransaction ? 2 : 1));
}

/** Shows a figure in the output of a test. */
export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
