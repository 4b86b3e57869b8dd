/*
 * Tracks the file requests that Node.js 26 leaves out of `process.getActiveResourcesInfo()`, which are those of
 * `readFile` and `writeFile`. Without them, signs-of-work.ts would let simulated time pass while a handler reads a file.
 */

import { createHook } from 'node:async_hooks';
import { getSharedValue } from '../../core/shared-storage.ts';

/**
 * Returns one entry for each pending request, under the name that Node.js gives to other file requests. It knows only
 * the requests that have begun since its first call. One hook serves all local environments of the process.
 */
export function listHiddenFileRequests(): readonly string[] {
  return Array.from(getSharedValue('fileRequests', trackFileRequests), () => 'FSReqCallback');
}

/** Returns a set that always holds the ids of the pending requests. */
function trackFileRequests(): ReadonlySet<number> {
  const pendingIds = new Set<number>();
  const forget = (id: number): void => void pendingIds.delete(id);
  createHook({
    init(id, type) {
      if (type === 'FSREQCALLBACK') pendingIds.add(id);
    },
    before: forget,
    // A request that throws before it is sent never gets its callback.
    destroy: forget,
    // Tracking promises would slow down every `await` in the process.
    trackPromises: false,
  }).enable();
  return pendingIds;
}
