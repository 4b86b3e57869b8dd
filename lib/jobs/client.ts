import { instrument } from '../batch/telemetry.ts';
import type { TraceContext } from '../core/cloud-event.ts';
import { type Cursor, createCursor } from '../core/cursor.ts';
import { type Failure, isFailure, permanent, settingFailure } from '../core/failure.ts';
import { tables } from '../core/resources.ts';
import { checkNoMoreArguments, checkRequestFields } from '../core/setting-names.ts';
import {
  addDuration,
  type Duration,
  elapsed,
  milliseconds,
  min,
  minutes,
  multiply,
  seconds,
} from '../core/time.ts';
import type { Backend } from '../ports/backend.ts';
import { type Bucket, checkExpiresIn, type ObjectInfo, openExisting } from '../ports/bucket.ts';
import type { Store, Write } from '../ports/store.ts';
import { applyCorrection, prepareCorrection } from './correct-input.ts';
import type { Job, JobRequest } from './define-job.ts';
import { listLineNames } from './deployment.ts';
import { createEngine } from './early-send.ts';
import { type Engine, sendIfQueued } from './engine.ts';
import { getDefinition } from './get-definition.ts';
import { checkRequest, checkRequests } from './job-request.ts';
import { createJobId, hasEnded, type JobRow, jobRowKey } from './job-row.ts';
import { createJobView, type JobView } from './job-view.ts';
import { checkFilter, type JobFilter, listJobs } from './list.ts';
import { parseJobRowOrThrow } from './malformed-rows.ts';
import { type ChangeResult, changeJob } from './operator-actions.ts';
import type { NotificationRequest, NotifyResult, StepView } from './steps/api.ts';
import { notifyJob, prepareNotification } from './steps/notifications.ts';
import { readStep } from './steps/read-step.ts';
import { buildSubmitWrites, createDraft, submitJob } from './submit.ts';
import { submitMany } from './submit-many.ts';

/**
 * Creates the client that submits, reads and changes jobs. Create it once, at module level.
 *
 * @example
 * const jobs = createJobs(onAws());
 * await jobs.submit(greet, { key: 'guest-1', input: { name: 'Ada' } });
 */
export function createJobs(backend: Backend): JobClient {
  const { store, bucket } = backend;
  const engine = createEngine(backend);
  return {
    async submit(job, request, ...rest: unknown[]) {
      checkNoMoreArguments('jobs.submit', rest);
      return traceSubmission(backend, job, (trace) =>
        submitOrRefuse({ backend, engine }, job, request, trace),
      );
    },
    async submitMany(job, requests, ...rest: unknown[]) {
      checkNoMoreArguments('jobs.submitMany', rest);
      return traceSubmission(backend, job, async (trace) => {
        const checked = await checkRequests(getDefinition(job), requests);
        return { created: await submitMany({ backend, engine }, checked, trace) };
      });
    },
    submitWrites: async (job, request) =>
      traceSubmission(backend, job, async (trace) => {
        const checked = await checkRequest(getDefinition(job), request);
        return buildSubmitWrites(engine, [await createDraft(backend, checked, { trace })]);
      }),
    async get(job, key) {
      const row = await readJob(store, job, key);
      return row && createJobView(row);
    },
    async wait(job, key, settings) {
      checkRequestFields('jobs.wait', settings, { timeout: true });
      return createJobView(await waitForEnd(engine, job, key, settings.timeout));
    },
    list(job, filter = {}) {
      const kind = { name: job.name, groupName: listLineNames(job).group };
      checkFilter(kind, filter);
      return createCursor(async function* () {
        for await (const row of listJobs(engine, kind, filter)) yield createJobView(row);
      });
    },
    async result(job, key, settings = {}) {
      checkRequestFields('jobs.result', settings, { expiresIn: true });
      const { expiresIn = minutes(15) } = settings;
      checkExpiresIn(expiresIn);
      return getResult(bucket, await readJob(store, job, key), expiresIn);
    },
    readStep: async (job, key, name) => readStep(bucket, await readJob(store, job, key), name),
    async notify(job, key, request) {
      const notification = await prepareNotification(getDefinition(job), request);
      return notifyJob(engine, createJobId(job.name, key), notification);
    },
    async cancel(job, key, settings = {}) {
      checkRequestFields('jobs.cancel', settings, { force: true, reason: true });
      const { force = false, reason } = settings;
      return changeJob(engine, createJobId(job.name, key), { kind: 'cancel', force, reason });
    },
    async retry(job, key, settings = {}) {
      checkRequestFields('jobs.retry', settings, { force: true, reason: true, input: true });
      const { force = false, reason, input } = settings;
      const id = createJobId(job.name, key);
      if (input === undefined) return changeJob(engine, id, { kind: 'retry', force, reason });
      const correction = await prepareCorrection(backend, job, id, { input, reason });
      return applyCorrection({ backend, engine }, correction);
    },
  };
}

/**
 * Submits, reads and changes jobs by their key. Only a job's own `run` function can complete it.
 *
 * The `reason` of a change is stored with the job, and may have at most 4 KB. A method that finds a damaged row throws
 * the Failure `row-malformed`. After `change-unconfirmed`, read the job before you call the method again.
 */
export interface JobClient {
  /**
   * Creates the job, unless one with this key exists. Once this has returned, a job that is submitted to the same group
   * runs after it.
   *
   * If the job can run at once, it then sends the message that starts it, and waits at most 500 ms for SQS. If that
   * fails, the submission still succeeds, and the relay starts the job.
   *
   * @throws Failure `submit-unconfirmed` if DynamoDB did not respond. It is safe to submit the same key again.
   */
  submit<In, Data>(
    job: Job<string, In, Data>,
    request: JobRequest<NoInfer<In>>,
  ): Promise<SubmitResult<Data>>;
  /**
   * Submits any number of jobs. Those of a group run in the order of the list. `created` counts the new ones.
   *
   * It checks all requests before it writes any. It is not atomic, so after any other error call it again.
   *
   * @throws Failure with one of the codes of a refused {@link SubmitResult}, or `submit-unconfirmed`
   */
  submitMany<In>(
    job: Job<string, In>,
    requests: readonly JobRequest<NoInfer<In>>[],
  ): Promise<{ readonly created: number }>;
  /**
   * Returns the writes of a submission, for `done({ writes })`, which treats them as `complete` treats those of
   * `job.next`. A job with a group or a limit takes two writes. A transaction of your own is refused if the job exists,
   * and keeps no order among its own jobs.
   *
   * @throws Failure if the key, the input or the group is invalid
   */
  submitWrites<In>(
    job: Job<string, In>,
    request: JobRequest<NoInfer<In>>,
  ): Promise<readonly Write[]>;
  /** Returns the job's current state, or `undefined` if no job has this key. */
  get<Data>(job: Job<string, unknown, Data>, key: string): Promise<JobView<Data> | undefined>;
  /**
   * Returns the job once it has ended, or as it is at the timeout. It reads the job after 50 ms, and then less often,
   * down to once a second. With `startLocal` and its manual clock, it advances the time.
   *
   * @throws Failure `job-missing` if no job has this key
   */
  wait<Data>(
    job: Job<string, unknown, Data>,
    key: string,
    settings: { readonly timeout: Duration },
  ): Promise<JobView<Data>>;
  /**
   * Lists the jobs of a kind without a scan, newest first. With the status `queued`, `running` or `waiting` and no group,
   * they come in no particular order. It reads an index, so a job that has just changed may be missing.
   *
   * @throws Failure `setting-invalid` for an unknown status, or a group of a job that has none
   */
  list<Data>(job: Job<string, unknown, Data>, filter?: JobFilter): Cursor<JobView<Data>>;
  /**
   * Returns the job's result object. Its `url` is valid for `expiresIn`, by default 15 minutes, but no longer than the
   * credentials that signed it. Those of a role, as in Lambda, last a few hours at most.
   *
   * @throws Failure `expires-in-invalid` unless `expiresIn` is from a second to 7 days
   */
  result(job: Job, key: string, settings?: { readonly expiresIn?: Duration }): Promise<JobResult>;
  /** Returns what the job has saved of a step, for example to clean up after the job has failed or was cancelled. */
  readStep(job: Job, key: string, name: string): Promise<StepView>;
  /**
   * Sends data to a job, for `job.waitFor`. It works as soon as the job is submitted, also before the wait has begun.
   *
   * @throws Failure `notification-unknown`, `notification-id-invalid`, `notification-invalid` or
   * `notification-too-large` for a mistake in the request, and `notifications-full` if the job would have more than
   * 32 KB of them. After `change-unconfirmed` it is safe to send the same id again.
   */
  notify<Notifications>(
    job: Job<string, unknown, unknown, Notifications>,
    key: string,
    notification: NoInfer<NotificationRequest<Notifications>>,
  ): Promise<NotifyResult>;
  /**
   * Cancels a queued or waiting job at once. The abort signal of a running job fires within 30 seconds.
   * With `force`, which is off by default, a running job ends at once too, and its worker can no longer change it.
   *
   * The children that the job waits for are cancelled too. A failed job that holds its group lets it go on, but
   * stays failed, and its children go on too.
   */
  cancel(
    job: Job,
    key: string,
    settings?: { readonly reason?: string; readonly force?: boolean },
  ): Promise<ChangeResult>;
  /**
   * Lets a failed job run again, with its limits reset and its saved steps kept. It goes to the end of its group, unless
   * it holds that with `onFailure: 'hold'`. No other ended job runs again.
   *
   * A job that waits for its next attempt or its `startAt` goes on at once. With `force`, which is off by default, a
   * running job starts again, and its current worker can no longer change it.
   *
   * `input` replaces the job's input. The job keeps its `idempotencyKey`, and `submit` then accepts both inputs.
   *
   * @throws Failure `input-invalid` or `input-too-large` for a wrong `input`, `job-key-conflict` if it belongs to
   * another group or limit, and `job-unfinished` if the job is under way with another one
   */
  retry<In>(
    job: Job<string, In>,
    key: string,
    settings?: { readonly reason?: string; readonly force?: boolean; readonly input?: NoInfer<In> },
  ): Promise<ChangeResult>;
}

/**
 * The result of a submission. A refused one has created no job. Its failure has the code `job-key-invalid`,
 * `job-key-conflict`, `input-invalid`, `input-too-large`, `group-id-invalid`, `limit-key-invalid`, `start-at-invalid` or,
 * for a field that a request doesn't have, `setting-unknown`.
 */
export type SubmitResult<Data> =
  | { readonly kind: 'created' | 'existing'; readonly job: JobView<Data> }
  | { readonly kind: 'refused'; readonly failure: Failure };

/** A job's result object, or the reason why it has none. */
export type JobResult =
  | (ObjectInfo & {
      readonly kind: 'ready';
      readonly url: string;
      /** Streams the object's bytes. @throws Failure `object-missing`, for which a handler waits as for `unavailable` */
      open(): AsyncIterable<Uint8Array>;
    })
  | { readonly kind: 'not-yet' | 'failed' | 'cancelled' | 'erased' | 'without-result' | 'missing' };

/** Runs a submission in a span, so that the job's command carries the caller's trace. */
function traceSubmission<T>(
  { observe }: Backend,
  { name }: Job,
  submit: (trace?: TraceContext) => Promise<T>,
): Promise<T> {
  return instrument(observe, () => ({ kind: 'submission', job: name }), submit);
}

/** Submits a job. A mistake in the request is returned, and an error that a retry may fix is thrown. */
async function submitOrRefuse<Data>(
  { backend, engine }: { readonly backend: Backend; readonly engine: Engine },
  job: Job,
  request: JobRequest<unknown>,
  trace: TraceContext | undefined,
): Promise<SubmitResult<Data>> {
  try {
    const checked = await checkRequest(getDefinition(job), request);
    const result = await submitJob(engine, await createDraft(backend, checked, { trace }));
    if (result.kind === 'created') await sendIfQueued(engine, result.job);
    return { kind: result.kind, job: createJobView(result.job) };
  } catch (error) {
    if (isFailure(error) && error.action === 'give-up') return { kind: 'refused', failure: error };
    throw error;
  }
}

async function readJob(store: Store, job: Job, key: string): Promise<JobRow | undefined> {
  const row = await store.read(tables.jobs, jobRowKey(createJobId(job.name, key)));
  return row && parseJobRowOrThrow(row);
}

async function waitForEnd({ store, clock }: Engine, job: Job, key: string, timeout: Duration) {
  if (typeof timeout !== 'number' || !(timeout >= 0))
    throw settingFailure(
      `timeout of jobs.wait must be a duration such as seconds(10), got ${timeout}`,
    );
  const deadline = addDuration(clock.now(), timeout);
  for (let pause = milliseconds(50); ; pause = min(multiply(pause, 1.5), seconds(1))) {
    const row = await readJob(store, job, key);
    if (row === undefined)
      throw permanent(
        'job-missing',
        `no job "${job.name}" has the key ${JSON.stringify(key)}. Submit it before you wait for it`,
      );
    if (hasEnded(row) || clock.now() >= deadline) return row;
    await clock.sleep(min(pause, elapsed(clock.now(), deadline)));
  }
}

async function getResult(
  bucket: Bucket,
  job: JobRow | undefined,
  expiresIn: Duration,
): Promise<JobResult> {
  if (job === undefined) return { kind: 'missing' };
  if (job.erasedAt !== undefined) return { kind: 'erased' };
  if (job.status === 'failed' || job.status === 'cancelled') return { kind: job.status };
  if (job.status !== 'succeeded') return { kind: 'not-yet' };
  if (job.result === undefined) return { kind: 'without-result' };
  const object = job.result;
  const url = await bucket.url(object.key, expiresIn);
  return { ...object, kind: 'ready', url, open: () => openExisting(bucket, object.key) };
}
