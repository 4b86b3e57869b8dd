import type {
  Candidate,
  CompleteAnswer,
  JobAnswer,
  OutputOf,
  RetryLaterAnswer,
} from '../batch/answers.ts';
import {
  type RetryPolicy,
  type RetrySettings,
  resolveRetryPolicy,
} from '../batch/retries/retry-policy.ts';
import type { brand, GroupId, JobId } from '../core/ids.ts';
import type { HandlerContext } from '../core/invocation/handler-context.ts';
import type { Backend } from '../core/ports/backend.ts';
import {
  type FunctionSettings,
  resolveFunctionSettings,
} from '../core/resources/function-settings.ts';
import type { Duration } from '../core/time.ts';
import type { Json } from '../core/values/json.ts';
import type { Schema } from '../core/values/schema.ts';
import type { Jsonable } from '../core/values/values.ts';
import type { Bytes } from './candidates.ts';
import type { JobClient } from './client/client.ts';
import { createDeclaration, type JobContract, type JobDeclaration } from './declare-job.ts';
import {
  checkCode,
  checkCodeVersion,
  checkDeclaredCode,
  checkRetention,
  extractContract,
} from './definition/check-settings.ts';
import type { ChildSteps } from './definition/children-api.ts';
import type { Group, Limit } from './definition/line-settings.ts';
import type { ScheduleSettings } from './definition/schedule-settings.ts';
import type { Steps } from './definition/steps-api.ts';
import { createJobHandler } from './handler/job-handler.ts';
import type { Tables } from './tables/reader.ts';
import { checkUses, type Permissions, type Usable } from './tables/uses.ts';
import type { Writes } from './tables/writes.ts';

/**
 * Defines a job: its name, the schema of its input, and the function that runs it.
 *
 * @throws Failure `job-name-invalid`, `job-input-invalid`, `job-notifications-invalid`, `job-code-invalid`,
 * `setting-unknown` or `setting-invalid` if a setting is wrong
 * @example
 * export const greet = defineJob({
 *   name: 'greet',
 *   input: z.object({ name: z.string() }),
 *   async run(job) {
 *     const file = await job.writeFile('hello.txt', `hello ${job.input.name}`, { contentType: 'text/plain' });
 *     return job.complete({ file, output: { letters: job.input.name.length } });
 *   },
 * });
 */
export function defineJob<
  const Name extends string,
  In,
  Out,
  Returned,
  Notifications = unknown,
  const Used extends Usable = never,
>(
  settings: JobSettings<Name, In, Out, Returned, Notifications, Used>,
): Job<Name, In, OutputOf<Returned>, Notifications>;
/** Adds the code to a job of {@link declareJob}. */
export function defineJob<
  Name extends string,
  In,
  Out,
  Output,
  Notifications,
  const Used extends Usable = never,
>(
  declaration: JobDeclaration<Name, In, Out, Output, Notifications>,
  settings: CodeSettings<Name, In, Out, NoInfer<JobAnswer<Output>>, Notifications, Used>,
): Job<Name, In, Output, Notifications>;
export function defineJob(first: object, second?: object): Job {
  if (second === undefined)
    return addCode(createDeclaration(extractContract(first)) as JobDefinition, first as AnyCode);
  checkDeclaredCode(first, second);
  return addCode(first as JobDefinition, second as AnyCode);
}

type AnyCode = CodeSettings<string, unknown, unknown, unknown, unknown, Usable>;

function addCode(declaration: JobDefinition, settings: AnyCode): Job {
  const { name } = declaration;
  checkCode(name, settings);
  const job = {
    ...declaration,
    uses: checkUses(`job "${name}"`, settings.uses),
    ...resolveFunctionSettings(`job "${name}"`, settings),
    retry: resolveRetryPolicy(settings.retry),
    sharedQueue: settings.sharedQueue,
    codeVersion: checkCodeVersion(name, settings.codeVersion),
    retention: checkRetention(name, settings.retention),
    schedules: settings.schedules ?? {},
    run: settings.run.bind(settings) as JobDefinition['run'],
    '~createHandler': createJobHandler,
  };
  return Object.freeze(job);
}

/** Options of {@link defineJob}. */
export interface JobSettings<
  Name extends string,
  In,
  Out,
  Returned,
  Notifications = unknown,
  Used = Usable,
> extends JobContract<Name, In, Out, Notifications>,
    CodeSettings<Name, In, Out, Returned, Notifications, Used> {}

/** The settings of a job that only its worker needs. */
export interface CodeSettings<Name extends string, In, Out, Returned, Notifications, Used>
  extends FunctionSettings {
  /**
   * The tables that `run` may read and write, and the other jobs that it may start or reach through `job.jobs`. The
   * compiler, the local runtime and the worker's permissions all follow this list. A job may always start itself.
   *
   * @default none
   */
  readonly uses?: readonly Used[];
  /** Jobs with the same value share a queue and its function. @default a queue of its own */
  readonly sharedQueue?: string;
  /**
   * Submits the job at recurring times. Names have 1 to 63 letters, digits and dashes.
   *
   * @default none
   */
  readonly schedules?: Readonly<Record<string, ScheduleSettings<NoInfer<In>>>>;
  /**
   * Raise this integer when you add, rename or remove steps or waits, and branch on `job.codeVersion`, so that jobs
   * that are under way keep their steps. A worker with older code postpones the jobs that began with a higher version.
   *
   * @default 1
   */
  readonly codeVersion?: number;
  /**
   * Deletes a job with its files this long after it succeeded, failed or was cancelled. At least a day. DynamoDB may
   * take a few days longer, and only then can its key start a new job. To apply a changed value to jobs that have
   * already finished, run `lanekeeper reindex`. A replay leaves deleted jobs out, so a projection that you rebuild
   * lacks them.
   *
   * A job that has failed unexpectedly stays until you retry, cancel or erase it.
   *
   * @default jobs are kept forever
   */
  readonly retention?: Duration;
  /**
   * How often `run` may throw an error or run too long, and the delays between attempts. The count starts from zero again
   * after each saved step or wait. `job.retryLater(…)` doesn't count, nor does running out of time after a late start,
   * while a step is being saved or loaded, or in an attempt that has saved a step, started children or slept.
   *
   * Crashes are counted separately. The job also fails after 5 of them, which span more than an hour.
   *
   * @default see {@link RetrySettings}
   */
  readonly retry?: RetrySettings;
  /**
   * The job's code, which runs once per attempt. What it returns is the job's output: nothing, or up to 64 KB of JSON.
   * It may also return `job.complete(…)` or `job.retryLater(…)`.
   *
   * To fail the job at once, throw `permanent(…)`. Any other error counts as a failed attempt, unless
   * it shows an outage, as `unavailable(…)` does. `retry.maxUnavailable` limits such a wait.
   */
  readonly run: Run<
    Attempt<NoInfer<Out>, NoInfer<Used> | Job<NoInfer<Name>>, NoInfer<Notifications>>,
    Returned
  >;
}

/** The code of a job. The compiler refuses it if its output doesn't survive JSON, or is a file that it doesn't promote. */
type Run<Argument, Returned> = ((job: Argument) => Promise<Returned>) &
  (
    | ([OutputOf<Returned>] extends [Jsonable<OutputOf<Returned>>]
        ? unknown
        : 'the output of a job must survive JSON. To keep a file, return job.complete({ file })')
    // In generic code, the compiler never resolves that condition.
    | ((job: Argument) => Promise<JobAnswer<Json | undefined>>)
  );

/** The key under which a job carries its types. It doesn't exist at run time. */
declare const types: unique symbol;

/** The result of {@link defineJob} or {@link declareJob}. It needs no AWS, so workers, callers and consumers can share it. */
export interface Job<
  Name extends string = string,
  In = unknown,
  Output = unknown,
  Notifications = unknown,
> extends Required<FunctionSettings> {
  readonly kind: 'job';
  readonly name: Name;
  readonly [brand]: 'job';
  readonly [types]?: {
    readonly in: In;
    readonly output: Output;
    readonly notifications: Notifications;
  };
}

/** The types of a job's input as it is submitted, of its output, and of its notifications. */
export type TypesOf<J extends Job> = NonNullable<J[typeof types]>;

/** A job to submit. */
export interface JobRequest<In> {
  /** Your own id for the job, 1 to 1,024 bytes. Submitting the same key twice creates one job. */
  readonly key: string;
  readonly input: In;
  /**
   * The job is `waiting` until this time. With a time in the past, it starts at once. Submitting the key again doesn't
   * change the time. A job with a group takes its place there now, so the later jobs of that group wait for it.
   *
   * @default now
   */
  // biome-ignore lint/style/noRestrictedGlobals: a type doesn't read the clock.
  readonly startAt?: Date;
}

/** The fields that identify a submitted job. */
export interface JobIdentity {
  readonly id: JobId;
  /** The key with which the job was submitted. */
  readonly key: string;
  /** The key of the job's group, or its id if it has none. */
  readonly groupId: GroupId;
  /**
   * A number that rises whenever a worker takes the job: a fencing token. Pass it to systems that can refuse a lower
   * number.
   */
  readonly generation: number;
}

/** The argument of a job's `run`. Its methods change nothing once the attempt is over or has lost the job. */
export interface Attempt<In, in Used = never, Notifications = unknown>
  extends JobIdentity,
    HandlerContext,
    Steps<Notifications>,
    ChildSteps<Used> {
  readonly input: In;
  /** The definition's `codeVersion` when the job first ran. It stays the same after a deployment. */
  readonly codeVersion: number;
  /** The same in every attempt of the job. Pass it to systems that take an idempotency key. */
  readonly idempotencyKey: string;
  /**
   * Reads and changes the jobs in `uses`, and other jobs with this name. These calls are not steps, so every run repeats
   * them unless you put them into one. To start jobs, use {@link submit}, {@link call} or {@link all}.
   */
  readonly jobs: Omit<JobClient<Used>, 'submit' | 'submitMany' | 'wait'>;
  /** Reads the tables in `uses`. */
  readonly tables: Tables<Used>;
  /**
   * A step that commits up to 99 writes, all or none. It is saved in the same transaction, so the writes take effect
   * exactly once, and never after the attempt has lost the job. They stay if the job later fails or is cancelled.
   *
   * @throws Failure `condition-failed` if a `when` doesn't hold, with the `index` and `table` of that write as facts.
   * `run` can catch it, like the permanent error of any step. Mistakes in the list give `write-invalid`, `item-invalid`,
   * `key-invalid`, `writes-too-many`, `writes-collide`, `not-in-uses` or `job-key-conflict`.
   */
  commit<const T extends readonly unknown[]>(name: string, writes: Writes<T, Used>): Promise<void>;
  /**
   * Uploads a file to S3, under a key that no other attempt uses. A stream is uploaded in bounded memory. If `run`
   * doesn't await the upload, the job does so before it finishes, and an error counts as one of `run`.
   *
   * If the upload fails in the middle of a stream, and your code doesn't await it yet, that error ends `run` or the step.
   *
   * The file is a *candidate*, which the cleanup deletes unless {@link complete} or {@link promote} makes it the result. So it has no key, and only
   * the value of a step can hold it.
   *
   * @param name - any text of up to 1,024 bytes, whose last 255 name the download. Use each name once per attempt.
   * @throws Failure `superseded`, `cancelled`, `lease-expired` or `attempt-closed` if the attempt is over, and
   * `file-stream-consumed` for a stream whose bytes have already gone to another reader
   */
  writeFile(
    name: string,
    data: Bytes | AsyncIterable<Bytes>,
    options: { readonly contentType: string },
  ): Promise<Candidate>;
  /**
   * Returns the key of a file in the construct's `bucket`, for a service such as Textract that reads it while the job
   * runs. Never store this key: the cleanup deletes the file once the attempt is over.
   *
   * If a step uses the key, write the file in an earlier step and return it there. It then stays until the job has
   * succeeded or is cancelled.
   *
   * @throws Failure `file-of-another-attempt` unless the file comes from this attempt or from a saved step
   */
  getTemporaryKey(file: Candidate): string;
  /**
   * Saves a note that callers see while this attempt runs. The newest note is saved once a second.
   *
   * A note that is above 4 KB or is not JSON is skipped, with the warning `progress-skipped`. Once the
   * attempt is over, a note is dropped without an error, so use `signal` to learn when to stop.
   */
  progress<Note>(note: Note & Jsonable<Note>): Promise<void>;
  /**
   * Return this to succeed with a file or with writes. They are committed in one transaction with the job's new status.
   * If `run` calls it and doesn't return it, the job fails with `answer-not-returned`.
   */
  complete<Output = undefined, const T extends readonly unknown[] = []>(completion: {
    /** What `run` would otherwise return. @default none */
    readonly output?: Output;
    /** The file of `job.writeFile(…)` to promote, from this attempt or from a saved step. @default none */
    readonly file?: Candidate;
    /** Up to 99 writes. If a `when` doesn't hold, the attempt fails with `condition-failed`. @default none */
    readonly writes?: Writes<T, Used>;
  }): CompleteAnswer<Output>;
  /**
   * Return this instead of `job.complete({ file })` if the output or the writes need the file's key in the construct's
   * `bucket`. Use the key only there, since only those are committed together with the file.
   *
   * @throws Failure `file-of-another-attempt` unless the file comes from this attempt or from a saved step
   * @example
   * return job.promote(file, (fileKey) =>
   *   job.complete({ writes: [{ update: documents, key: { id }, set: { fileKey } }] }),
   * );
   */
  promote<Output>(
    file: Candidate,
    complete: (fileKey: string) => CompleteAnswer<Output>,
  ): CompleteAnswer<Output>;
  /**
   * Return this to run again after a delay, any number of times. No failure is counted. The job is `waiting` for at
   * least a second, and the later jobs of its group wait behind it. If `run` doesn't return it, the job fails with
   * `answer-not-returned`.
   *
   * @throws Failure `retry-too-late` if `after` is more than 12 hours. Use `job.sleep` for that
   */
  retryLater(settings: { readonly after: Duration; readonly reason?: string }): RetryLaterAnswer;
}

/** A job with the settings that its public type hides. A declaration has their defaults, and no `run`. */
export type JobDefinition = Job & {
  readonly retry: RetryPolicy;
  readonly input: Schema<unknown, unknown>;
  readonly output: Schema<unknown, unknown> | undefined;
  readonly group: Group | undefined;
  readonly limit: Limit | undefined;
  readonly uses: readonly Usable[];
  readonly sharedQueue: string | undefined;
  readonly retention: Duration | undefined;
  readonly schedules: Readonly<Record<string, ScheduleSettings<unknown>>>;
  readonly codeVersion: number;
  readonly notifications: ReadonlyMap<string, Schema<unknown, unknown>>;
  readonly run: (job: Attempt<unknown>) => Promise<unknown>;
  readonly '~createClient': (backend: Backend, permissions: Permissions) => JobClient;
};

/** Returns a copy of a job whose `run` is called inside `wrapper`. The local environment injects faults this way. */
export function wrapRun(
  job: JobDefinition,
  wrapper: (attempt: Attempt<unknown>, run: JobDefinition['run']) => Promise<unknown>,
): Job {
  return Object.freeze({ ...job, run: (attempt: Attempt<unknown>) => wrapper(attempt, job.run) });
}
