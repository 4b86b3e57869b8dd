// Finds the lines that have stopped, so that none does so in silence.

import { forEachConcurrently } from '../core/concurrency.ts';
import { dueIndex, durations, tables } from '../core/resources.ts';
import type { EntryKey } from '../core/table-keys.ts';
import { type Instant, subtractDuration } from '../core/time.ts';
import { listDueKeys } from '../jobs/due.ts';
import type { FollowUpRun } from '../jobs/follow-up.ts';
import { parseJobId } from '../jobs/job-row.ts';
import { repairLine } from '../jobs/lines/repair-line.ts';
import { readWellFormedJob } from '../jobs/malformed-rows.ts';
import type { Row } from '../ports/store.ts';
import { reportFailure } from './timer-run.ts';

/** Leaves most sockets to the jobs that are due. */
const concurrency = 8;

/** The audit is part of the timer's first run in each hour. */
export function isTimeForAudit(now: Instant): boolean {
  return now % durations.auditInterval < durations.timerInterval;
}

/** Checks each line in which a job has waited for over an hour, and mends what a manual edit has broken. */
export async function auditLines(run: FollowUpRun): Promise<void> {
  try {
    const lines = await findBlockedLines(run);
    // If there are too many for one run, each run checks others.
    const shuffled = [...lines].map((line) => ({ line, order: run.random.fraction() }));
    shuffled.sort((a, b) => a.order - b.order);
    await forEachConcurrently(shuffled, concurrency, async ({ line: [key, indexRow] }) => {
      if (run.hasTimeLeft())
        await auditLine(run, key, indexRow).catch((error) => reportFailure(run, key, error));
    });
  } catch (error) {
    reportFailure(run, 'the audit of lines', error);
  }
}

/** Returns the index row of the first blocked job in each line. */
async function findBlockedLines(run: FollowUpRun): Promise<ReadonlyMap<string, Row>> {
  const endAt = subtractDuration(run.clock.now(), durations.auditInterval);
  const dueKeys = Object.keys(run.deployed).flatMap((kind) => listDueKeys(`blocked#${kind}`));
  const lines = new Map<string, Row>();
  const getPlace = (row: Row | undefined) => row?.['entry'] as EntryKey | undefined;
  function keepIfFirst(row: Row): void {
    const place = getPlace(row);
    const first = place && getPlace(lines.get(place.pk));
    if (place && (first === undefined || place.sk < first.sk)) lines.set(place.pk, row);
  }
  await forEachConcurrently(dueKeys, concurrency, async (pk) => {
    for await (const row of run.store.query(tables.jobs, { index: dueIndex.index, pk, endAt })) {
      if (!run.hasTimeLeft()) return;
      keepIfFirst(row);
    }
  });
  return lines;
}

async function auditLine(run: FollowUpRun, line: string, indexRow: Row): Promise<void> {
  const job = await readWellFormedJob(run.store, parseJobId(indexRow));
  if (job?.entry?.pk === line) await repairLine(run, job, line);
}

/** Reports one failed job that holds up its group, if there is any. */
export async function reportHeldGroups(run: FollowUpRun): Promise<void> {
  const { store, clock, observe } = run;
  try {
    for (const pk of listDueKeys('held'))
      for await (const indexRow of store.query(tables.jobs, {
        index: dueIndex.index,
        pk,
        limit: 1,
      }))
        return observe({ kind: 'group-held', at: clock.now(), job: parseJobId(indexRow) });
  } catch (error) {
    reportFailure(run, `index ${dueIndex.index}, held`, error);
  }
}
