/*
 * Writes and parses the environment variable `LANEKEEPER_JOBS`, which has the settings of each deployed job. The
 * deployment sets it for functions that don't load the job definitions, such as the one that deletes expired jobs:
 *
 *   { "greet": "defaults",
 *     "export": "retentionDays=30 schedules=nightly",
 *     "payout": "limit=bank concurrency=3 intervalMs=100" }
 *
 * Lambda allows only 4 KB of environment variables, so a large stack moves such maps to S3. The code for that
 * (stored-names.ts) supports only a `NameMap`, whose values are strings. So we write each job's settings as one string.
 */

import { unavailable } from '../core/failures/failure.ts';
import type { DeployedJob, DeployedJobs } from '../core/ports/backend.ts';
import { environmentVariables } from '../core/resources/environment.ts';
import { durations } from '../core/resources/timeouts-and-sizes.ts';
import { days, milliseconds } from '../core/time.ts';
import { mapValues } from '../core/values/json.ts';
import type { NameMap } from './settings.ts';

const noSettings = 'defaults';

/** Returns the entries of `LANEKEEPER_JOBS`. */
export function formatDeployedJobs(jobs: DeployedJobs): NameMap {
  return mapValues(jobs, ({ retention, limit, schedules, dynamicSchedules }) => {
    const fields = Object.entries({
      retentionDays: retention && retention / days(1),
      limit: limit?.name,
      concurrency: limit?.concurrency,
      intervalMs: limit?.interval,
      schedules: schedules?.join(','),
      dynamicSchedules,
    }).filter(([, value]) => value !== undefined);
    return fields.map((field) => field.join('=')).join(' ') || noSettings;
  });
}

/** @throws Failure `setting-malformed` */
export function parseDeployedJobs(entries: NameMap): DeployedJobs {
  return mapValues(entries, (text, name) => parseDeployedJob(name, text));
}

type Fields = Readonly<Record<string, string | undefined>>;

function parseDeployedJob(name: string, text: string): DeployedJob {
  // The regular expression splits a field at its first `=` only.
  const pairs = text === noSettings ? [] : text.split(' ').map((field) => field.split(/=(.*)/));
  const fields: Fields = Object.fromEntries(pairs.map(([field, value = '']) => [field, value]));
  const problem = findInvalidField(fields);
  if (problem !== undefined) {
    const variable = environmentVariables.jobs;
    const message = `job "${name}" has the invalid settings "${text}" in the environment variable ${variable} or in the option "jobs" of onAws, because ${problem}. Correct them to look like "retentionDays=30 limit=bank concurrency=3 intervalMs=100", or write "${noSettings}" if the job has no settings`;
    throw unavailable('setting-malformed', message, { facts: { variable } });
  }

  const { retentionDays, limit, concurrency, intervalMs, schedules, dynamicSchedules } = fields;
  const rate = intervalMs && { interval: Number(intervalMs) };
  return {
    ...(retentionDays && { retention: milliseconds(Math.round(Number(retentionDays) * days(1))) }),
    ...(limit && { limit: { name: limit, concurrency: Number(concurrency), ...rate } }),
    ...(schedules && { schedules: schedules.split(',') }),
    ...(dynamicSchedules && { dynamicSchedules: true }),
  };
}

function findInvalidField(fields: Fields): string | undefined {
  const { retentionDays, schedules: _, dynamicSchedules = 'true', ...rest } = fields;
  const { limit, concurrency, intervalMs, ...others } = rest;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `there is no setting "${unknown}"`;
  if (dynamicSchedules !== 'true') return 'dynamicSchedules must be true, or be left out';
  if (retentionDays !== undefined && !isRetention(Number(retentionDays) * days(1)))
    return 'retentionDays must be at least 1';
  return findInvalidLimit({ limit, concurrency, intervalMs });
}

function findInvalidLimit({ limit, concurrency, intervalMs }: Fields): string | undefined {
  if ((limit ?? concurrency ?? intervalMs) === undefined) return undefined;
  if (!limit || !/^[1-9]\d*$/.test(concurrency ?? ''))
    return 'a limit needs both limit=NAME and concurrency=N, where N is at least 1';
  const isRateValid = intervalMs === undefined || isPositive(Number(intervalMs));
  return isRateValid ? undefined : 'intervalMs must be above 0';
}

const isRetention = (value: number): boolean =>
  isPositive(value) && value >= durations.minRetention;

const isPositive = (value: number): boolean => Number.isFinite(value) && value > 0;
