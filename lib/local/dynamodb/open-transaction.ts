/*
 * DynamoDB decides a transaction at one moment, but then makes it visible row by row. Until it has done so for a row,
 * it holds that row against other writes, even if it doesn't exist yet (Idziorek et al., USENIX ATC 2023, sections 3.3
 * and 4). The memory store does this only for `faults.splitTransaction`.
 */

import type { Clock, Random } from '../../core/ports/clock.ts';
import type { Row } from '../../core/ports/store.ts';
import { addDuration, type Duration, multiply } from '../../core/time.ts';

/** A row that a committed transaction still holds. */
export interface HeldRow {
  readonly newRow: Row | undefined;
  /** It is false for a condition check. */
  readonly isChanged: boolean;
  /** Makes the new row visible. A second call does nothing. */
  release(): void;
}

export interface CommitHooks {
  /** Is called for a transaction that changes several rows. To keep it open, return a function that releases them. */
  split(): ((rows: readonly HeldRow[]) => void) | undefined;
}

/** The counterpart of DynamoDB's `TransactionConflict`. A sandbox catches it, and sends its commit again. */
export class RowHeldError extends Error {}

/** Releases the changed rows at even intervals from now until `duration` is over, and the checked ones at the end. */
export function releaseGradually(
  rows: readonly HeldRow[],
  duration: Duration,
  clock: Clock,
  random: Random,
): void {
  const changedRows = rows
    .filter(({ isChanged }) => isChanged)
    .map((row) => ({ row, rank: random.fraction() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ row }) => row);
  for (const row of rows) {
    const fraction = row.isChanged ? changedRows.indexOf(row) / (changedRows.length - 1) : 1;
    if (fraction === 0) row.release();
    else clock.alarm(addDuration(clock.now(), multiply(duration, fraction)), row.release);
  }
}
