/*
 * A transaction can submit jobs beside its other writes. jobs/client/submit.ts builds such writes: a put of the job's row, and a
 * put of its entry if it has to wait in a line. This file commits them, so that they behave like `jobs.submit`.
 */

import { fatal } from '../../core/failures/failure.ts';
import { type JobId, sha256 } from '../../core/ids.ts';
import { outageError } from '../../core/ports/commit.ts';
import type { CommitResult, Condition, Row, Write } from '../../core/ports/store.ts';
import { tables } from '../../core/resources/resources.ts';
import { isGroupLine, parseTicket, ticketKey } from '../row/entry-keys.ts';
import type { JobRow, JobState } from '../row/job-row.ts';

/** The jobs that exist, by partition key. One that was deleted since is `undefined`. */
type ExistingJobs = Map<unknown, JobRow | undefined>;

/** How often the entry of an existing job is checked, because that job can change before each check. */
const maxChecks = 8;

/**
 * Commits a transaction through `send`, without the jobs in it that exist already. `onExisting` gets their rows.
 *
 * We learn that a job exists when DynamoDB refuses the put of its row. We then remove that job's writes, add the checks
 * of {@link checkEntry}, and send again. So each existing job costs one refused transaction.
 *
 * Any other refusal is returned, with an `index` that refers to `writes`.
 *
 * @throws Failure `job-key-conflict`, in which case nothing was written
 */
export async function commitWithSubmissions<Result extends CommitResult>(
  writes: readonly Write[],
  send: (transaction: readonly Write[]) => Promise<Result>,
  onExisting: (row: Row) => void = () => {},
): Promise<Result> {
  let remaining = removeRepeatedJobs(writes);
  const existing: ExistingJobs = new Map();
  const sendUnlessEmpty = async (transaction: readonly Write[]) =>
    transaction.length === 0 ? ({ kind: 'committed' } as Result) : send(transaction);
  for (;;) {
    const commit = await sendWithChecks(orderEntries(remaining), existing, sendUnlessEmpty);
    if (commit.kind !== 'refused') return commit;

    const refused = remaining[commit.index] as Write;
    const submitted = findCreatedJob(refused);
    if (submitted === undefined || commit.row === undefined)
      return { ...commit, index: writes.indexOf(refused) };
    onExisting(commit.row);
    const job = asJob(commit.row);
    requireSameJob(job, submitted);
    existing.set(refused.key['pk'], job);
    remaining = remaining.filter((write) => findSubmittedJob(write)?.id !== submitted.id);
  }
}

/**
 * Sends writes together with the checks for the jobs that exist. If a check is refused, its job has changed, so we
 * update `existing` and check again. Only the refusal of one of `writes` is returned.
 */
async function sendWithChecks<Result extends CommitResult>(
  writes: readonly Write[],
  existing: ExistingJobs,
  send: (transaction: readonly Write[]) => Promise<Result>,
): Promise<Result> {
  for (let failedChecks = 0; failedChecks < maxChecks; ) {
    const transaction = [...writes, ...[...existing.values()].flatMap(checkEntry)];
    const commit = await send(transaction);
    if (commit.kind !== 'refused' || commit.index < writes.length) return commit;

    const { pk, sk } = (transaction[commit.index] as Write).key;
    if (sk === 'job') existing.set(pk, commit.row && asJob(commit.row));
    // Say a message submits 20 jobs of one group, and is delivered again while they run. Each time we check, another of
    // them may have got its turn, which refuses the transaction. That job needs no more checks, so we have made
    // progress, and such a refusal doesn't count against `maxChecks`.
    if (sk !== 'job' || checkEntry(existing.get(pk)).length > 0) failedChecks += 1;
  }
  throw outageError(
    'a job with this key exists, but its place in its group could not be confirmed. Try again. If that keeps failing, run "lanekeeper reindex"',
  );
}

/** Returns the transaction that {@link commitWithSubmissions} sends first. */
export function arrangeSubmissions(writes: readonly Write[]): readonly Write[] {
  return orderEntries(removeRepeatedJobs(writes));
}

/** Keeps only the first submission of each job. */
function removeRepeatedJobs(writes: readonly Write[]): readonly Write[] {
  const firstJobs = new Map<JobId, JobRow>();
  for (const job of listCreatedJobs(writes)) {
    const first = firstJobs.get(job.id);
    if (first) requireSameJob(first, job);
    else firstJobs.set(job.id, job);
  }
  return writes.filter((write, index) => {
    const job = findSubmittedJob(write);
    if (job === undefined) return true;
    const isFirstJob = job.incarnation === firstJobs.get(job.id)?.incarnation;
    return isFirstJob && writes.indexOf(write) === index;
  });
}

/**
 * Gives the jobs of each group their tickets in the order of the writes, whatever the order in which they were taken.
 *
 * Each job also notes the tickets before its own in `follows`, for `checkEarlierJobs` in jobs/lines/advance-line.ts.
 */
function orderEntries(writes: readonly Write[]): readonly Write[] {
  const entries = listCreatedJobs(writes).flatMap(({ id, entry }) =>
    entry && isGroupLine(entry.pk) ? { id, entry } : [],
  );
  return writes.map((write) => {
    const own = entries.find(({ id }) => id === findSubmittedJob(write)?.id);
    const group = entries.filter(({ entry }) => entry.pk === own?.entry.pk);
    if (own === undefined || group.length === 1 || write.kind !== 'put') return write;

    const tickets = group.map(({ entry }) => parseTicket(entry)).sort((a, b) => a - b);
    const place = group.indexOf(own);
    const entry = ticketKey(own.entry.pk, Number(tickets[place]));
    const job = { ...findSubmittedJob(write), entry, follows: tickets.slice(0, place) };
    return findCreatedJob(write)
      ? { ...write, fields: job }
      : { ...write, key: entry, fields: { job } };
  });
}

/**
 * Returns the checks that an existing job really stands in the line of its group. Without them:
 * 1. Job A is submitted. Its row is visible, but its entry not yet.
 * 2. A second caller submits A again, is told that it exists, and goes on to submit B.
 * 3. B finds the line empty, and overtakes A.
 */
function checkEntry(job: JobRow | undefined): readonly Write[] {
  if (job?.reason !== 'group' || job.entry === undefined) return [];
  const isAsRead = (['incarnation', 'version'] as const).map(
    (field): Condition => ({ kind: 'equals', field, value: job[field], guard: field }),
  );
  const exists: Condition = { kind: 'present', guard: 'entry-exists' };
  return [
    { table: tables.jobs, key: { pk: `job#${job.id}`, sk: 'job' }, when: isAsRead, kind: 'check' },
    { table: tables.jobs, key: job.entry, when: [exists], kind: 'check' },
  ];
}

type JobInput = Partial<Pick<JobRow, 'id' | 'key' | 'input' | 'inputKey' | 'originalInputHash'>>;

/** Compares two jobs with the same key. @throws Failure `job-key-conflict` if their inputs differ */
export function requireSameJob(existing: JobInput, submitted: JobInput): void {
  // A job that an operator has erased has no input left to compare.
  if (existing.input === undefined && existing.inputKey === undefined) return;
  // After a correction, both the original input and the new one are accepted.
  if ([hashInput(existing), existing.originalInputHash].includes(hashInput(submitted))) return;
  throw fatal(
    'job-key-conflict',
    `job key ${JSON.stringify(submitted.key)} was already used with a different input. Use a new key for a different job`,
    { facts: { job: submitted.id } },
  );
}

/** The key of a large input ends in its hash. */
export function hashInput({ input, inputKey }: JobInput): string {
  return inputKey === undefined ? sha256(String(input)) : inputKey.slice(-64);
}

/** The bundle of every queue has this file, so it doesn't unpack rows. It reads no field that row-format.ts packs. */
const asJob = (row: object) => row as JobRow;

/** Returns the job whose row a write creates.  */
function findCreatedJob(write: Write): JobRow | undefined {
  const isCreation =
    write.table === tables.jobs && write.kind === 'put' && write.key['sk'] === 'job';
  return isCreation ? asJob(write.fields) : undefined;
}

const listCreatedJobs = (writes: readonly Write[]): readonly JobRow[] =>
  writes.flatMap((write) => findCreatedJob(write) ?? []);

/** Returns the job whose row or entry a write creates. */
function findSubmittedJob(write: Write): JobState | undefined {
  if (write.table !== tables.jobs || write.kind !== 'put') return undefined;
  return findCreatedJob(write) ?? Object(write.fields).job;
}
