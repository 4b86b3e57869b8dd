// A scan can be slow and expensive, so every command that scans a table shows its progress and its cost.
import { type ScanFilter, scanTable } from '../aws/table-scan.ts';
import { formatCount } from '../operations/format.ts';
import { MeteredStore, type ReadUsage } from '../outbox/read-usage.ts';
import { type Backend, overrideBackend } from '../ports/backend.ts';
import type { Row } from '../ports/store.ts';
import type { Shell } from './command.ts';
import type { Deployment } from './deployment.ts';

/** Scans a table until it has found `limit` items. `parse` returns `undefined` to skip a row. */
export async function scanRows<Item>(
  shell: Shell,
  filter: ScanFilter,
  limit: number,
  parse: (row: Row) => Item | undefined,
): Promise<readonly Item[]> {
  const items: Item[] = [];
  let rowCount = 0;
  let readUnits = 0;
  const formatProgress = () => `read ${formatCount(rowCount, 'row')} of the table ${filter.table}`;
  shell.progress.setDetail(formatProgress);
  for await (const page of scanTable(filter, shell.env)) {
    rowCount += page.scannedCount;
    readUnits += page.readUnits;
    items.push(...page.rows.map(parse).filter((item) => item !== undefined));
    if (items.length > limit) break;
  }
  shell.log(`${formatProgress()} for ${formatCount(readUnits, 'read unit')}`);
  if (items.length > limit)
    shell.log(`stopped at ${limit}. Add a filter, or raise --limit to include the others`);
  return items.slice(0, limit);
}

/** Returns a backend that shows the number of rows that it has read as progress. */
export function withReadProgress({ backend, progress }: Deployment): Backend {
  const store = new MeteredStore(backend.store);
  progress.setDetail(() => `read ${formatCount(store.cost.rows, 'row')}`);
  return overrideBackend(backend, { store });
}

export function formatReadUsage({ rows, requests, units }: ReadUsage): string {
  return `read ${formatCount(rows, 'row')} in ${formatCount(requests, 'request')} for about ${formatCount(units, 'read unit')}`;
}
