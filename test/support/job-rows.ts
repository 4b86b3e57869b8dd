import type { GroupId } from '../../lib/core/ids.ts';
import type { Random } from '../../lib/core/ports/clock.ts';
import type { Row, StoreWrite } from '../../lib/core/ports/store.ts';
import { createJobId } from '../../lib/core/stored/job-keys.ts';
import { addDuration, type Instant } from '../../lib/core/time.ts';
import { minutes } from '../../lib/index.ts';
import type { ClaimRequest } from '../../lib/jobs/handler/claim-request.ts';
import { buildCrash } from '../../lib/jobs/outbox/crash.ts';
import type { JobRow, RunningJob } from '../../lib/jobs/row/job-row.ts';
import { packEvent, packFields, unpackJob } from '../../lib/jobs/row/row-format.ts';

// Some tests write to a real table, whose time to live follows the real clock. If our clocks started in the past, their
// rows would be expired from the beginning, and could vanish in the middle of a test.
const startTime = Date.parse('2126-09-21T14:13:20Z');

/** Returns the time that is `ms` milliseconds after the start of the tests' clocks. */
export const testTime = (ms: number): Instant => (startTime + ms) as Instant;

/** The default incarnation of the rows below. */
export const incarnation = '01JZ0000000000000000000000';

const base = {
  schema: 1,
  id: createJobId('export', 'a'),
  name: 'export',
  incarnation,
  generation: 0,
  version: 1,
  queuedVersion: 1,
  groupId: 'A' as GroupId,
  key: 'a',
  input: '{}',
  failures: 0,
  crashes: 0,
  events: [],
  lastEvent: 0,
  published: 0,
  submittedAt: testTime(0),
  changedAt: testTime(0),
};

/** The row of a job that was never claimed. */
export const queuedJob = (overrides: Partial<JobRow> = {}): JobRow =>
  ({ ...base, status: 'queued', ...overrides }) as JobRow;

/** The row of a running job: generation 1, version 2, attempt `A`, and a lease until 60 s. */
export const runningJob = (overrides: Partial<RunningJob> = {}): RunningJob => ({
  ...base,
  status: 'running',
  generation: 1,
  version: 2,
  attemptId: 'A',
  noteNumber: 0,
  leaseUntil: testTime(60_000),
  ...overrides,
});

/** Returns the row that DynamoDB stores for a job. */
export function toRow(job: JobRow): Row {
  const result = job.result && packFields(job, { result: job.result });
  // Tests of malformed rows pass `null` as an event.
  const events = job.events.map((event) => event && packEvent(event));
  return { ...job, events, ...result } as unknown as Row;
}

/** Unpacks a stored row, for tests that look at its fields by name. A missing row has none. */
export const unpackRow = (row: Row = {}): Row => unpackJob(row) as unknown as Row;

/** The draft from which a submission creates {@link queuedJob}. */
export function draftJob(overrides: Partial<JobRow> = {}): JobRow {
  const { queuedVersion: _, ...draft } = queuedJob({ version: 0, ...overrides });
  return draft;
}

/** The request of attempt `B` for that job, with a lease of one minute. */
export const claimRequest = (
  now = testTime(0),
  overrides: Partial<ClaimRequest> = {},
): ClaimRequest => ({
  id: base.id,
  incarnation,
  version: 1,
  generation: 0,
  codeVersion: 1,
  attemptId: 'B',
  worker: undefined,
  now,
  leaseUntil: addDuration(now, minutes(1)),
  ...overrides,
});

/** Returns the write of whoever finds this job's lease expired. `fraction` stands for the random part of its delay. */
export function buildCrashWrite(job: RunningJob, now: Instant, fraction = 0): StoreWrite {
  return buildCrash(job, now, { fraction: () => fraction } as Random).writes[0];
}
