// The checks of `defineJob`.

import { permanent } from '../core/failure.ts';
import { functionSettingNames } from '../core/function-settings.ts';
import { checkKeyText, isName } from '../core/ids.ts';
import { durations } from '../core/resources.ts';
import { isSchema, type Schema } from '../core/schema.ts';
import { checkSettingNames, type SettingNames } from '../core/setting-names.ts';
import type { Duration } from '../core/time.ts';
import { retryNames } from '../queue/options.ts';
import type { JobSettings } from './define-job.ts';
import type { ScheduleSettings } from './schedule-settings.ts';
import type { NotificationSchemas } from './steps/api.ts';

const jobSettingNames: SettingNames<JobSettings<string, null, unknown, unknown>> = {
  name: true,
  input: true,
  group: true,
  limit: { key: true, name: true, concurrency: true, rate: { count: true, per: true } },
  nextJobs: true,
  uses: true,
  sharedQueue: true,
  schedules: true,
  notifications: true,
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

/** Checks the names and types of the settings, for callers without TypeScript. */
export function checkSettings(
  settings: Pick<JobSettings<string, unknown, unknown, unknown>, 'name' | 'schedules'> & {
    readonly input: unknown;
    readonly run: unknown;
  },
): void {
  const { name, input, run } = settings;
  checkName(name);
  checkSettingNames<object>(`job "${name}"`, settings, jobSettingNames);
  for (const [key, schedule] of Object.entries(settings.schedules ?? {}))
    checkSettingNames<object>(`job "${name}"`, schedule, scheduleSettingNames, `schedules.${key}.`);
  if (!isSchema(input))
    throw permanent(
      'job-input-invalid',
      `input of job "${name}" must be a Standard Schema, got ${typeof input}`,
    );
  if (typeof run !== 'function')
    throw permanent(
      'job-code-invalid',
      `run of job "${name}" must be a function, got ${typeof run}`,
    );
}

function checkName(name: string): void {
  if (isName(name)) return;
  throw permanent(
    'job-name-invalid',
    `a job's name must have 1 to 64 letters, digits and dashes, got ${JSON.stringify(name) ?? typeof name}`,
  );
}

export function checkCodeVersion(name: string, codeVersion = 1): number {
  if (Number.isSafeInteger(codeVersion) && codeVersion >= 1) return codeVersion;
  throw permanent(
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
  throw permanent(
    'setting-invalid',
    `retention of job "${name}" must be at least days(1), got ${value}. Leave it out to keep jobs forever`,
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
      throw permanent(
        'job-notifications-invalid',
        `notification ${JSON.stringify(name)} of job "${jobName}" needs a Standard Schema`,
      );
  }
  return notifications;
}
