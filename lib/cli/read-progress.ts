import { formatCount } from '../operations/format.ts';
import { MeteredStore } from '../operations/metered-store.ts';
import { type Backend, overrideBackend } from '../ports/backend.ts';
import type { Deployment } from './deployment.ts';

/** Returns a backend that shows the number of rows that it has read as progress. */
export function withReadProgress({ backend, progress }: Deployment): Backend {
  const store = new MeteredStore(backend.store);
  progress.setDetail(() => `read ${formatCount(store.rows, 'row')}`);
  return overrideBackend(backend, { store });
}
