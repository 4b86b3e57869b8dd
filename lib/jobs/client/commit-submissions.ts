/*
 * A transaction can submit jobs beside its other writes. jobs/client/submit.ts builds such writes: a put of the job's row, and a
 * put of its entry if it has to wait in a line. This file commits them, so that they behave like `jobs.submit`.
 */
import { fatal } from '../../core/failures/failure.ts';
import { sha256 } from '../../core/ids.ts';
import { outageError } from '../../core/ports/commit.ts';
import type { CommitResult, Condition, Row, Write } from '../../core/ports/store.ts';
import { tables } from '../../core/resources/resources.ts';
import { type EntryKey, isGroupLine, parseTicket, ticketKey } from '../row/entry-keys.ts';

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
  /** The rows of the jobs that exist, by partition key. */
  const existing = new Map<unknown, Row | undefined>();
  for (;;) {
    const commit = await sendWithChecks(orderEntries(remaining), existing, send);
    if (commit.kind !== 'refused') return commit;

    const refused = remaining[commit.index] as Write;
    if (!isJobPut(refused) || commit.row === undefined)
      return { ...commit, index: writes.indexOf(refused) };
    onExisting(commit.row);
    requireSameJob(commit.row, refused.fields as Row);
    existing.set(refused.key['pk'], commit.row);
    remaining = remaining.filter((write) => getJobId(write) !== getJobId(refused));
  }
}

/**
 * Sends writes together with the checks for the jobs that exist. If a check is refused, its job has changed, so we
 * update `existing` and check again. Only the refusal of one of `writes` is returned.
 */
async function sendWithChecks<Result extends CommitResult>(
  writes: readonly Write[],
  existing: Map<unknown, Row | undefined>,
  send: (transaction: readonly Write[]) => Promise<Result>,
): Promise<Result> {
  for (let failedChecks = 0; failedChecks < maxChecks; ) {
    const transaction = [...writes, ...[...existing.values()].flatMap(checkEntry)];
    const commit = await sendUnlessEmpty(transaction, send);
    if (commit.kind !== 'refused' || commit.index < writes.length) return commit;

    const { pk, sk } = (transaction[commit.index] as Write).key;
    if (sk === 'job') existing.set(pk, commit.row);
    // Say a message submits 20 jobs of one group, and is delivered again while they run. Each time we check, another of
    // them may have got its turn, which refuses the transaction. That job needs no more checks, so we have made
    // progress, and such a refusal doesn't count against `maxChecks`.
    if (sk !== 'job' || checkEntry(commit.row).length > 0) failedChecks += 1;
  }
  throw outageError(
    'a job with this key exists, but its place in its group could not be confirmed. Try again. If that keeps failing, run "lanekeeper reindex"',
  );
}

/** Returns the transaction that {@link commitWithSubmissions} sends first. */
export function arrangeSubmissions(writes: readonly Write[]): readonly Write[] {
  return orderEntries(removeRepeatedJobs(writes));
}

async function sendUnlessEmpty<Result extends CommitResult>(
  transaction: readonly Write[],
  send: (transaction: readonly Write[]) => Promise<Result>,
): Promise<Result> {
  return transaction.length === 0 ? ({ kind: 'committed' } as Result) : send(transaction);
}

/** Keeps only the first submission of each job. */
function removeRepeatedJobs(writes: readonly Write[]): readonly Write[] {
  const firstRows = new Map<unknown, Row>();
  for (const { fields } of writes.filter(isJobPut)) {
    const first = firstRows.get(fields['id']);
    if (first) requireSameJob(first, fields as Row);
    else firstRows.set(fields['id'], fields);
  }
  return writes.filter((write, index) => {
    const job = getSubmittedJob(write);
    if (job === undefined) return true;
    const isFirstJob = job['incarnation'] === firstRows.get(job['id'])?.['incarnation'];
    return isFirstJob && writes.indexOf(write) === index;
  });
}

/**
 * Gives the jobs of each group their tickets in the order of the writes, whatever the order in which they were taken.
 *
 * Each job also notes the tickets before its own in `follows`, for `checkEarlierJobs` in jobs/lines/advance-line.ts.
 */
function orderEntries(writes: readonly Write[]): readonly Write[] {
  const entries = writes.filter(isJobPut).flatMap(({ fields }) => {
    const entry = fields['entry'] as EntryKey | undefined;
    return entry && isGroupLine(entry.pk) ? { id: fields['id'], entry } : [];
  });
  return writes.map((write) => {
    const own = entries.find(({ id }) => id === getJobId(write));
    const group = entries.filter(({ entry }) => entry.pk === own?.entry.pk);
    if (own === undefined || group.length === 1 || write.kind !== 'put') return write;

    const tickets = group.map(({ entry }) => parseTicket(entry)).sort((a, b) => a - b);
    const place = group.indexOf(own);
    const entry = ticketKey(own.entry.pk, Number(tickets[place]));
    const job = { ...getSubmittedJob(write), entry, follows: tickets.slice(0, place) };
    return isJobPut(write) ? { ...write, fields: job } : { ...write, key: entry, fields: { job } };
  });
}

/**
 * Returns the checks that an existing job really stands in the line of its group. Without them:
 * 1. Job A is submitted. Its row is visible, but its entry not yet.
 * 2. A second caller submits A again, is told that it exists, and goes on to submit B.
 * 3. B finds the line empty, and overtakes A.
 */
function checkEntry(row: Row | undefined): readonly Write[] {
  if (row?.['reason'] !== 'group') return [];
  const isAsRead = ['incarnation', 'version'].map(
    (field) => ({ kind: 'equals', field, value: row[field], guard: field }) as Condition,
  );
  const exists: Condition = { kind: 'present', guard: 'entry-exists' };
  return [
    {
      table: tables.jobs,
      key: { pk: String(row['pk']), sk: 'job' },
      when: isAsRead,
      kind: 'check',
    },
    { table: tables.jobs, key: row['entry'] as EntryKey, when: [exists], kind: 'check' },
  ];
}

type JobInput = Readonly<
  Partial<Record<'id' | 'key' | 'input' | 'inputKey' | 'originalInputHash', unknown>>
>;

/** Compares two jobs with the same key. @throws Failure `job-key-conflict` if their inputs differ */
export function requireSameJob(existing: JobInput, submitted: JobInput): void {
  // A job that an operator has erased has no input left to compare.
  if (existing.input === undefined && existing.inputKey === undefined) return;
  // After a correction, both the original input and the new one are accepted.
  if ([hashInput(existing), existing.originalInputHash].includes(hashInput(submitted))) return;
  throw fatal(
    'job-key-conflict',
    `job key ${JSON.stringify(submitted.key)} was already used with a different input. Use a new key for a different job`,
    { facts: { job: String(submitted.id) } },
  );
}

/** The key of a large input ends in its hash. */
export function hashInput({ input, inputKey }: JobInput): string {
  return inputKey === undefined ? sha256(String(input)) : String(inputKey).slice(-64);
}

/** Returns the job whose row or entry a write creates, or `undefined` for any other write. */
function getSubmittedJob(write: Write): Row | undefined {
  if (write.table !== tables.jobs || write.kind !== 'put') return undefined;
  return isJobPut(write) ? write.fields : Object(write.fields).job;
}

const getJobId = (write: Write): unknown => getSubmittedJob(write)?.['id'];

function isJobPut(write: Write): write is Write & { readonly kind: 'put'; readonly fields: Row } {
  return write.table === tables.jobs && write.kind === 'put' && write.key['sk'] === 'job';
}
