// A scan can be slow and expensive, so every command that scans a table shows its progress and its cost.
import { formatCount } from '../operations/format.ts';
import { MeteredStore, type ReadUsage } from '../outbox/read-usage.ts';
import { type Backend, overrideBackend } from '../ports/backend.ts';
import type { Deployment } from './deployment.ts';

/** Returns a backend that shows the number of rows that it has read as progress. */
export function withReadProgress({ backend, progress }: Deployment): Backend {
  const store = new MeteredStore(backend.store);
  progress.setDetail(() => `read ${formatCount(store.cost.rows, 'row')}`);
  return overrideBackend(backend, { store });
}

export function formatReadUsage({ rows, requests, units }: ReadUsage): string {
  return `read ${formatCount(rows, 'row')} in ${formatCount(requests, 'request')} for about ${formatCount(units, 'read unit')}`;
}
