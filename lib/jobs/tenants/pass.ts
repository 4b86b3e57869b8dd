/*
 * A *pass* visits each job of a closed tenant once, through the index `tenant`. visit.ts decides what happens to each.
 *
 * The order of the visits doesn't matter, because no worker runs a closed tenant's job (handler/check-tenant.ts).
 */

import { forEachConcurrently } from '../../core/concurrency.ts';
import { sleepUntil } from '../../core/ports/clock.ts';
import type { Row } from '../../core/ports/store.ts';
import { shards, tables, tenantIndex } from '../../core/stored/names.ts';
import { formatTenantKey } from '../../core/stored/tenant-keys.ts';
import { addDuration, max, milliseconds, multiply, seconds } from '../../core/time.ts';
import { type BusyTenant, getClosure, type Pass } from '../row/tenant-row.ts';
import type { ActionRun } from './action-run.ts';
import { type Visit, visitEntry } from './visit.ts';

/** How many entries we visit between two looks at the clock, and how many of them in parallel. */
const pageSize = 200;
const concurrency = 16;

/**
 * We change at most 200 jobs a second, and cancel at most 25. Each cancellation gives the relay an event to publish, and
 * may pass a group or a slot to further jobs, which workers then cancel. The relay handles only about 90 jobs a second
 * for each shard of the stream, and other tenants' work would have to wait behind its backlog.
 */
const timePerChange = milliseconds(5);
const timePerCancellation = milliseconds(40);

/** How often a pass saves its position, which is the most work that a crash makes it repeat. */
const saveInterval = seconds(10);

/** Continues the tenant's pass, or begins a new one. It returns early if the attempt must pause. */
export async function continuePass(run: ActionRun, row: BusyTenant): Promise<Pass> {
  const { clock } = run.engine;
  let savedAt = clock.now();
  let pass = row.action.pass ?? { startedAt: savedAt, shard: 0, found: 0, active: 0, cancelled: 0 };
  do {
    pass = await visitPage(run, row, pass);
    if (clock.now() < addDuration(savedAt, saveInterval) || isComplete(pass)) continue;
    await run.save(withPass(row, pass));
    savedAt = clock.now();
  } while (!isComplete(pass) && !run.mustPause());
  return pass;
}

export const isComplete = ({ shard }: Pass): boolean => shard === shards.length;

/** Returns the tenant's row with a pass's counts, and with its position if the pass is not complete. */
export function withPass(row: BusyTenant, pass: Pass): BusyTenant {
  const cancelled = Math.max(row.cancelled, pass.cancelled);
  if (!isComplete(pass)) return { ...row, cancelled, action: { ...row.action, pass } };
  const remaining = getClosure(row) === 'erase' ? pass.found : undefined;
  return { ...row, cancelled, remaining, action: { ...row.action, pass: undefined } };
}

/** Reads the next entries of one shard. The newest come first, so that a group's last jobs tend to be cancelled first. */
export function readEntries(
  { engine, tenant }: ActionRun,
  { shard, after }: Pick<Pass, 'shard' | 'after'>,
  limit: number,
): Promise<Row[]> {
  const pk = formatTenantKey(tenant, shard);
  const query = { index: tenantIndex.index, pk, descending: true, after, limit, pageSize: limit };
  return Array.fromAsync(engine.store.query(tables.jobs, query));
}

async function visitPage(run: ActionRun, row: BusyTenant, pass: Pass): Promise<Pass> {
  const { clock } = run.engine;
  const startedAt = clock.now();
  const entries = await readEntries(run, pass, pageSize);
  const visits: Visit[] = [];
  await forEachConcurrently(entries, concurrency, async (entry) => {
    visits.push(await visitEntry(run, row, entry));
  });
  const count = (fact: keyof Visit) => visits.filter((visit) => visit[fact]).length;
  const shortestTime = max(
    multiply(timePerChange, count('wasChanged')),
    multiply(timePerCancellation, count('wasCancellation')),
  );
  await sleepUntil(clock, addDuration(startedAt, shortestTime));
  const last = entries[pageSize - 1];
  return {
    startedAt: pass.startedAt,
    shard: last ? pass.shard : pass.shard + 1,
    after: last && toPosition(last),
    found: pass.found + count('isFound'),
    active: pass.active + count('wasActive'),
    cancelled: pass.cancelled + count('isCancelled'),
  };
}

function toPosition({ pk, sk, tenantKey, incarnation }: Row): Pass['after'] {
  return { pk, sk, tenantKey, incarnation } as Pass['after'];
}
