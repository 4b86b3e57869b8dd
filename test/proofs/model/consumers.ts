import type { StoredEvent } from '../../../lib/core/cloud-event.ts';
import { evaluateCondition } from '../../../lib/core/ports/evaluate-condition.ts';
import type { Row, StoreWrite } from '../../../lib/core/ports/store.ts';
import { resolveTable } from '../../../lib/core/ports/table.ts';
import type { JobRow } from '../../../lib/jobs/row/job-row.ts';
import { applyWrite } from '../../../lib/local/dynamodb/apply-write.ts';
import { buildCursorWrite } from '../../../lib/queues/consumers/delta-projection.ts';
import { buildSnapshotWrite } from '../../../lib/queues/consumers/snapshot-projection.ts';
import { testTime } from '../../support/job-rows.ts';
import { listViolations } from './explore.ts';

/**
 * Checks that projections handle a job's events correctly in any order and with duplicates.
 *
 * A projection's row depends only on its last event, so it is enough to try every pair of events.
 */
export function checkProjections({ id, incarnation, events }: JobRow): readonly string[] {
  const pairs = events.flatMap((last) => events.map((next) => [last, next] as const));
  const identity = { job: id, incarnation };
  const snapshotWrite = ({ version }: StoredEvent): StoreWrite =>
    buildSnapshotWrite(
      'own',
      { kind: 'put', key: { pk: id, sk: 'row' }, fields: {} },
      { ...identity, version },
      testTime(0),
    );
  const cursorWrite = ({ sequence }: StoredEvent): StoreWrite => {
    const range = { ...identity, firstSequence: sequence, lastSequence: sequence };
    return buildCursorWrite({ name: 'sums', cursorTable: resolveTable('own') }, range, testTime(0));
  };
  const isNext = (last: StoredEvent, next: StoredEvent) => next.sequence === last.sequence + 1;
  return listViolations({
    'a snapshot accepts only newer states': pairs.every(
      ([last, next]) =>
        isAcceptedAfter(snapshotWrite(next), snapshotWrite(last)) === next.sequence > last.sequence,
    ),
    'a sum accepts only the next event': pairs.every(
      ([last, next]) =>
        isAcceptedAfter(cursorWrite(next), cursorWrite(last)) === isNext(last, next),
    ),
  });
}

const isAcceptedAfter = (write: StoreWrite, before: StoreWrite): boolean => {
  const row: Row | undefined = applyWrite(before, undefined);
  return write.when.every((guard) => evaluateCondition(guard, row));
};
