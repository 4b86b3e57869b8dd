import type { JobAnswer, OutputOf } from '../batch/answers.ts';
import { resolveRetryPolicy } from '../batch/retries/retry-policy.ts';
import { resolveFunctionSettings } from '../core/resources/function-settings.ts';
import type { RefuseUnlisted } from '../core/values/listed-fields.ts';
import { createDeclaration, type JobDeclaration } from './declare-job.ts';
import {
  checkCode,
  checkCodeVersion,
  checkDeclaredCode,
  checkRetention,
  extractContract,
} from './definition/check-settings.ts';
import type { JobDefinition } from './definition/job-definition.ts';
import type { CodeSettings, JobSettings } from './definition/job-settings.ts';
import { createJobHandler } from './handler/job-handler.ts';
import type { InferMark, Job, MarkIfDebounced } from './job.ts';
import { checkUses, type Usable } from './tables/uses.ts';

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
 *     const file = await job.writeFile('hello.txt', `hello ${job.input.name}`, {
 *       contentType: 'text/plain',
 *     });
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
  Quiet = never,
>(
  settings: JobSettings<Name, In, Out, Returned, Notifications, Used, Quiet>,
): MarkIfDebounced<Job<Name, In, OutputOf<Returned>, Notifications>, Quiet>;
/** Defines a job by adding its code to a declaration that you have created with {@link declareJob}. */
export function defineJob<
  Name extends string,
  In,
  Out,
  Output,
  Notifications,
  const Used extends Usable = never,
  Returned extends JobAnswer<Output> = JobAnswer<Output>,
  Mark = never,
>(
  declaration: JobDeclaration<Name, In, Out, Output, Notifications> & InferMark<Mark>,
  settings: CodeSettings<Name, In, Out, Returned, Notifications, Used> &
    NoInfer<RefuseUnlisted<OutputOf<Returned>, Output>>,
): MarkIfDebounced<Job<Name, In, Output, Notifications>, Mark>;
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
