/*
 * Validates the settings of `defineJob` and `declareJob`.
 *
 * A job's settings have two parts. The *contract* is what a submitter needs, such as the name and the input's schema.
 * The *code* is `run` and the settings for running it. There are two ways to define a job:
 * 1. `defineJob(settings)` takes both parts in one object.
 * 2. `declareJob(contract)` returns a *declaration*, and `defineJob(declaration, code)` adds the code to it.
 *
 * Only `declareJob` accepts an `output` schema. With the first way, the output's type is inferred from `run`.
 */

import { retryNames } from '../../batch/retries/retry-policy.ts';
import { fatal, settingFailure } from '../../core/failures/failure.ts';
import { checkKeyText, isName } from '../../core/ids.ts';
import { functionSettingNames } from '../../core/resources/function-settings.ts';
import { durations } from '../../core/resources/timeouts-and-sizes.ts';
import { checkSettingNames, type SettingNames } from '../../core/setting-names.ts';
import type { Duration } from '../../core/time.ts';
import { isSchema, type Schema } from '../../core/values/schema.ts';
import type { JobDefinition } from './job-definition.ts';
import type { CodeSettings, JobContract } from './job-settings.ts';
import type { ScheduleSettings } from './schedule-settings.ts';
import type { NotificationSchemas } from './steps-api.ts';

/** The contract of any job, whatever the types of its input and output are. */
export type Contract = JobContract<string, unknown, unknown, unknown, Duration> & {
  readonly output?: Schema<unknown, unknown>;
};

type Code = CodeSettings<string, unknown, unknown, unknown, unknown, never>;

// These objects list the allowed names of settings, so that `checkSettingNames` can refuse a misspelled one.
const contractNames: SettingNames<Omit<Contract, 'output'>> = {
  name: true,
  input: true,
  group: true,
  limit: { key: true, name: true, concurrency: true, rate: { count: true, per: true } },
  debounce: { key: true, version: true, quiet: true, maxWait: true },
  tenant: true,
  dynamicSchedules: true,
  notifications: true,
};

const codeNames: SettingNames<Code> = {
  uses: true,
  sharedQueue: true,
  schedules: true,
  codeVersion: true,
  retention: true,
  ...functionSettingNames,
  retry: retryNames,
  run: true,
};

const scheduleSettingNames: SettingNames<ScheduleSettings<unknown>> = {
  cron: true,
  timeZone: true,
  input: true,
  catchUp: true,
  overlap: true,
};

/** Checks the names of all settings in `defineJob(settings)`, and returns the contract among them. */
export function extractContract(settings: object): Contract {
  const { name, input, group, limit, debounce, tenant, dynamicSchedules, notifications } =
    settings as Required<Contract>;
  checkDefinedName(name);
  if ('kind' in settings && settings.kind === 'job')
    throw settingFailure(
      `defineJob got the declaration of job "${name}" without its code. Pass { run } as the second argument`,
    );
  checkSettingNames<object>(`job "${name}"`, settings, { ...contractNames, ...codeNames });
  const contract: Required<Omit<Contract, 'output'>> = {
    name,
    input,
    group,
    limit,
    debounce,
    tenant,
    dynamicSchedules,
    notifications,
  };
  return checkContract(contract);
}

/** Checks the argument of `declareJob`, or the contract that `extractContract` has picked out. */
export function checkContract(settings: object): Contract {
  const { name, input, output } = settings as Contract;
  checkDefinedName(name);
  checkSettingNames<object>(`job "${name}"`, settings, { ...contractNames, output: true });
  if (!isSchema(input))
    throw fatal(
      'job-input-invalid',
      `the setting "input" of job "${name}" must be a Standard Schema, such as a Zod schema, got ${typeof input}`,
    );
  if (output !== undefined && !isSchema(output))
    throw settingFailure(
      `the setting "output" of job "${name}" must be a Standard Schema, such as a Zod schema, got ${typeof output}`,
    );
  return settings as Contract;
}

/** Checks the two arguments of `defineJob(declaration, code)`. */
export function checkDeclaredCode(declaration: Partial<JobDefinition>, settings: object): void {
  if (declaration?.kind !== 'job' || declaration.run !== undefined)
    throw settingFailure(
      `defineJob(declaration, code) needs the result of declareJob as its first argument, got ${declaration?.kind === 'job' ? `job "${declaration.name}", which already comes from defineJob` : typeof declaration}`,
    );
  checkSettingNames<object>(`the code of job "${declaration.name}"`, settings, codeNames);
}

export function checkCode(
  name: string,
  { schedules = {}, run }: Pick<Code, 'schedules'> & { readonly run: unknown },
): void {
  for (const [key, schedule] of Object.entries(schedules))
    checkSettingNames<object>(`job "${name}"`, schedule, scheduleSettingNames, `schedules.${key}.`);
  if (typeof run !== 'function')
    throw fatal(
      'job-code-invalid',
      `the setting "run" of job "${name}" must be a function, got ${typeof run}`,
    );
}

function checkDefinedName(name: string): void {
  if (isName(name)) return;
  throw fatal(
    'job-name-invalid',
    `a job's name must have 1 to 64 letters, digits and dashes, got ${JSON.stringify(name) ?? typeof name}`,
  );
}

export function checkCodeVersion(name: string, codeVersion = 1): number {
  if (Number.isSafeInteger(codeVersion) && codeVersion >= 1) return codeVersion;
  throw fatal(
    'job-code-invalid',
    `codeVersion of job "${name}" must be an integer of at least 1, got ${codeVersion}`,
  );
}

export function checkRetention(
  name: string,
  retention: Duration | undefined,
): Duration | undefined {
  if (retention === undefined) return undefined;
  if (Number.isFinite(retention) && retention >= durations.minRetention) return retention;
  const value = typeof retention === 'number' ? `${retention} ms` : JSON.stringify(retention);
  throw settingFailure(
    `the setting "retention" of job "${name}" must be at least days(1), got ${value}. Leave it out to keep jobs forever`,
  );
}

export function checkNotifications(
  jobName: string,
  schemas: NotificationSchemas = {},
): ReadonlyMap<string, Schema<unknown, unknown>> {
  const notifications = new Map(Object.entries(schemas));
  for (const [name, schema] of notifications) {
    checkKeyText(
      name,
      'job-notifications-invalid',
      `the name of a notification of job "${jobName}"`,
    );
    if (!isSchema(schema))
      throw fatal(
        'job-notifications-invalid',
        `${JSON.stringify(name)} in the setting "notifications" of job "${jobName}" must be a Standard Schema, such as a Zod schema, got ${typeof schema}`,
      );
  }
  return notifications;
}
