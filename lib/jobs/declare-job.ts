import { resolveRetryPolicy } from '../batch/retries/retry-policy.ts';
import { resolveFunctionSettings } from '../core/resources/function-settings.ts';
import type { Json } from '../core/values/json.ts';
import type { Schema } from '../core/values/schema.ts';
import type { Jsonable } from '../core/values/values.ts';
import { createClient } from './client/client.ts';
import type { Job, JobDefinition } from './define-job.ts';
import { type Contract, checkContract, checkNotifications } from './definition/check-settings.ts';
import {
  type GroupSettings,
  type LimitSettings,
  resolveGroup,
  resolveLimit,
} from './definition/line-settings.ts';
import type { NotificationSchemas } from './definition/steps-api.ts';
import { submitter } from './submit/submission-writes.ts';

/**
 * Describes a job without its code. Callers that import only this don't load the job's libraries, and two jobs can use
 * each other. Add the code in another file with `defineJob(declaration, { run })`, and list that in the config.
 *
 * @throws Failure `job-name-invalid`, `job-input-invalid`, `job-notifications-invalid`, `setting-unknown` or
 * `setting-invalid` if a setting is wrong
 * @example
 * import { declareJob } from 'lanekeeper';
 *
 * export const render = declareJob({
 *   name: 'render',
 *   input: z.object({ invoiceId: z.string() }),
 *   output: z.object({ pages: z.number() }),
 * });
 */
export function declareJob<
  const Name extends string,
  In,
  Out,
  Output = void,
  Notifications = unknown,
>(
  contract: JobContract<Name, In, Out, Notifications> & {
    /**
     * The schema of what `run` returns. If it refuses that, the job fails with `output-invalid`. The output is stored as
     * it was returned, so it has the type of the schema's input: readers get no defaults and no transforms.
     *
     * The outputs and events of finished jobs are never converted either, so a field that you add must stay optional.
     *
     * @default no output
     */
    readonly output?: Schema<Output, unknown>;
  },
): JobDeclaration<Name, In, Out, Output, Notifications> {
  const declaration = createDeclaration(checkContract(contract));
  return declaration as unknown as JobDeclaration<Name, In, Out, Output, Notifications>;
}

/** What a caller must know of a job. `In` is the submitted JSON, and `Out` is what the schema makes of it. */
export interface JobContract<Name extends string, In, Out, Notifications> {
  /** 1 to 64 letters, digits and dashes. The types of the job's events start with it, as in `export.succeeded`. */
  readonly name: Name;
  /** The schema of the input. The submitted JSON is checked against it at submission, and again in the worker. */
  readonly input: Schema<In, Out> &
    (
      | ([In] extends [Jsonable<In, undefined>] ? unknown : 'a job input must survive JSON')
      // In generic code, the compiler never resolves that condition.
      | Schema<Json, unknown>
    );
  /**
   * Makes the jobs with the same key, such as a customer's id, run one after the other in the order of their
   * submission. The order is kept across waits, retries and outages. A function is short for `{ key }`.
   *
   * @default no order, so that all jobs run in parallel
   */
  readonly group?: ((input: NoInfer<Out>) => string) | GroupSettings<NoInfer<Out>>;
  /** Limits how many jobs run at once, or how fast they start, for example for each customer. @default none */
  readonly limit?: LimitSettings<NoInfer<Out>>;
  /**
   * The schemas of the data that `jobs.notify` can send and `job.waitFor` returns.
   *
   * @default none
   */
  readonly notifications?: Notifications & NotificationSchemas;
}

/** The result of {@link declareJob}. Callers and `uses` take it like a defined job, but the config doesn't. */
export interface JobDeclaration<Name extends string, In, Out, Output, Notifications>
  extends Job<Name, In, Output, Notifications> {
  readonly input: Schema<In, Out>;
  /** Only for the compiler. See {@link DefinedJob}. */
  readonly '~code'?: 'none';
}

/** A job with its code. If it gets a declaration instead, the compiler shows the sentence below in its error. */
export type DefinedJob = Job & {
  readonly '~code'?: 'pass the result of defineJob, not of declareJob';
};

/** Returns a job whose other settings have their defaults. `defineJob` replaces those, and adds `run`. */
export function createDeclaration(contract: Contract): Omit<JobDefinition, 'run'> {
  const { name, input, output } = contract;
  const declaration = {
    kind: 'job',
    name,
    input,
    output,
    group: resolveGroup(name, contract.group),
    limit: resolveLimit(name, contract.limit),
    notifications: checkNotifications(name, contract.notifications),
    uses: [],
    ...resolveFunctionSettings(`job "${name}"`, {}),
    retry: resolveRetryPolicy(),
    codeVersion: 1,
    schedules: {},
    // A handler gets these two from a job in its `uses`, so that a bundle without jobs doesn't contain their code.
    '~createClient': createClient,
    '~submitter': submitter,
  };
  return Object.freeze(declaration) as unknown as JobDefinition;
}
