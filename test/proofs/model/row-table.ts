import { evaluateCondition } from '../../../lib/core/ports/evaluate-condition.ts';
import type { Row, StoreCondition, StoreWrite } from '../../../lib/core/ports/store.ts';
import { canonicalJson } from '../../../lib/core/values/canonical-json.ts';
import { days } from '../../../lib/index.ts';
import { isOrphan, listNeededKeys } from '../../../lib/jobs/candidates.ts';
import { hasEnded, type JobRow, parseJobRow } from '../../../lib/jobs/row/job-row.ts';
import { applyWrite } from '../../../lib/local/dynamodb/apply-write.ts';
import { testTime, toRow } from '../../support/job-rows.ts';
import { endsCleanupDelay } from '../simulation/checkers/check-rows.ts';
import { keepsNotification, leavesOnlyUnread } from '../simulation/checkers/step-rules.ts';
import {
  type Attempt,
  type Choice,
  createRequest,
  handleResponse,
  listChoices,
  type SentWrite,
  type StoreResponse,
  startAttempt,
} from './attempt.ts';
import { checkProjections } from './consumers.ts';
import { listViolations } from './explore.ts';
import { Interned, memoize, required } from './interned.ts';
import { decideAsFinder, decideAsTimer } from './outside-writes.ts';
import { findViolatedRules } from './write-rules.ts';

/** Gives ids to the job's rows and to writes, and applies each write to each row only once. */
export class RowTable {
  readonly rows = new Interned<Row>();
  readonly writes = new Interned<SentWrite>();

  getJob(row: number): JobRow {
    return required(parseJob(this.rows.get(row)));
  }

  getWrite(write: number): SentWrite {
    return required(this.writes.get(write));
  }

  /** Returns the response to a write, the row afterwards, and the invariants that the change violates. */
  readonly apply = memoize((row, write) => {
    const sent = this.getWrite(write);
    const before = this.rows.get(row);
    const response = commit(sent.write, before);
    if (response.kind === 'refused') return { response, row, violations: [] };
    const violations = checkChange(parseJob(before), parseJob(response.row), sent);
    return { response, row: this.rows.intern(response.row), violations };
  });

  /**
   * Whether a write can never succeed again, because it needs an earlier incarnation, generation or version. The model
   * forgets such writes. An invariant makes sure that these numbers never fall.
   */
  readonly isObsolete = memoize((row, write): boolean => {
    const { when } = this.getWrite(write).write;
    const checksIncarnation = when.some(({ guard }) => guard === 'incarnation');
    return when.some((condition) => staysFalse(condition, this.getJob(row), checksIncarnation));
  });

  /** Returns the invariants that a row violates by itself. */
  readonly checkRow = memoize((row): readonly string[] => {
    const job = this.getJob(row);
    const successes = job.events.filter(({ type }) => type === `${job.name}.succeeded`).length;
    const violations = listViolations({
      'a job succeeds once, with one event':
        job.erasedAt !== undefined || successes === (job.status === 'succeeded' ? 1 : 0),
      'a job that asks for a sweep is due, and has no time to live':
        !job.mayHaveOrphans || (job.dueKey !== undefined && job.ttl === undefined),
      'a healthy worker can always end the job': hasEnded(job) || canBeEnded(job),
    });
    return [...violations, ...checkProjections(job)];
  });
}

/** Applies a write as the in-memory store does, and sorts the row's fields so that equal rows get the same id. */
function commit(write: StoreWrite, before: Row | undefined): StoreResponse {
  if (!write.when.every((condition) => evaluateCondition(condition, before)))
    return { kind: 'refused', index: 0, ...(before && { row: before }) };
  const row = applyWrite(write, before);
  if (row === undefined) return { kind: 'committed' };
  // No decision reads `attempts`, so it would only multiply the states.
  const { attempts: _attempts, ...fields } = row;
  return { kind: 'committed', row: JSON.parse(canonicalJson(fields)) as Row };
}

function parseJob(row: Row | undefined): JobRow | undefined {
  return row && parseJobRow(row);
}

function staysFalse(condition: StoreCondition, job: JobRow, checksIncarnation: boolean): boolean {
  if (condition.kind === 'absent' && condition.field === undefined) return true;
  if (condition.kind !== 'equals') return false;
  const { field, value } = condition;
  if (field === 'incarnation') return job.incarnation !== value;
  return (
    checksIncarnation &&
    (field === 'generation' || field === 'version') &&
    job[field] > Number(value)
  );
}

function checkChange(
  before: JobRow | undefined,
  after: JobRow | undefined,
  { writer, incarnation }: SentWrite,
): readonly string[] {
  if (after === undefined) return ['no write deletes the job'];
  if (before === undefined) return after.lastEvent === 0 ? [] : ['a new job has no events'];
  if (before.incarnation !== incarnation) return ['a write never changes another incarnation'];
  if (after.erasedAt !== undefined && writer.kind === 'operator')
    return checkErasure(before, after);
  const violations = listViolations({
    'an orphan never becomes the result or the file of a step': !promotesOrphan(before, after),
  });
  return [...findViolatedRules({ before, after, writer }), ...violations];
}

function checkErasure(before: JobRow, after: JobRow): readonly string[] {
  if (endsCleanupDelay({ before, after })) return [];
  if (before.erasedAt !== undefined) return ['a job is erased once'];
  if (keepsNotification(before)) return ['a job that keeps a notification is not erased'];
  if (!leavesOnlyUnread({ before, after }))
    return ['an erasure leaves only the unread notifications, without their data'];
  const isSameEnd = after.status === before.status && after.generation === before.generation;
  return hasEnded(before) && isSameEnd ? [] : ['an erased job has ended, and keeps its status'];
}

function promotesOrphan(before: JobRow, after: JobRow): boolean {
  return listNeededKeys(after).some((key) => isOrphan(key, before));
}

/** Whether the job ends if all workers crash, and much later the timer and a new worker run without faults. */
function canBeEnded(job: JobRow): boolean {
  const now = testTime(days(9));
  let row: Row | undefined = toRow(job);
  for (const decide of [decideAsFinder, decideAsTimer]) {
    const { write } = decide(required(parseJob(row)), now);
    if (write) row = commit(write, row).row;
  }
  const request = {
    ...createRequest(required(parseJob(row)), 'Z', now),
    codeVersion: job.codeVersion ?? 1,
  };
  let attempt: Attempt | undefined = startAttempt(request);
  for (let writes = 0; attempt !== undefined && writes < 6; writes++) {
    const choice: Choice = required(listChoices(attempt, ['succeed'], [])[0]);
    const response = commit(required(choice.sent).write, row);
    row = response.row;
    attempt = handleResponse(choice, response).attempt;
  }
  return hasEnded(required(parseJob(row)));
}
