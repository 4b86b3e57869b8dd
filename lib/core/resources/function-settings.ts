import { settingFailure } from '../failures/failure.ts';
import type { SettingNames } from '../setting-names.ts';
import { type Duration, formatDuration, seconds } from '../time.ts';
import { durations } from './timeouts-and-sizes.ts';

/** Settings that decide where the code of a job, a queue or a consumer runs, and how much time and memory it gets. */
export interface FunctionSettings {
  /**
   * The longest time that one attempt may run, from 3 seconds to 30 minutes on Lambda, and up to 11 hours in a
   * container. (AWS raised Lambda's limit from 15 minutes in November 2026.) On Lambda, this is also the function's
   * timeout, so the abort signal fires shortly before this time is up.
   *
   * The `margin` setting decides how much earlier the signal fires, which by default is at most 5 seconds. With a
   * timeout below 30 seconds or less than 512 MB, that may leave lanekeeper too little time to record a timeout.
   *
   * @default minutes(1)
   */
  readonly timeout?: Duration;
  /** The memory of the Lambda function in MB, from 128 to 10,240. @default 512 */
  readonly memorySize?: number;
  /**
   * Where the code runs. With `'container'`, no Lambda function is created, and you run the code in your own process by
   * calling `startWorker`.
   *
   * @default 'lambda'
   */
  readonly runOn?: 'lambda' | 'container';
}

export const functionSettingNames: SettingNames<FunctionSettings> = {
  timeout: true,
  memorySize: true,
  runOn: true,
};

/**
 * Fills in the defaults and checks the values.
 *
 * @param owner - the subject of an error's message, such as `job "export"`
 * @throws Failure `setting-invalid`
 */
export function resolveFunctionSettings(
  owner: string,
  { timeout = durations.defaultTimeout, memorySize = 512, runOn = 'lambda' }: FunctionSettings,
): Required<FunctionSettings> {
  if (runOn !== 'lambda' && runOn !== 'container')
    throw settingFailure(
      `runOn of ${owner} must be 'lambda' or 'container', got ${JSON.stringify(runOn)}`,
    );
  if (!Number.isInteger(memorySize) || memorySize < 128 || memorySize > 10_240)
    throw settingFailure(
      `memorySize of ${owner} must be an integer from 128 to 10240, in MB, got ${memorySize}`,
    );
  checkTimeout(owner, timeout, runOn);
  return { timeout, memorySize, runOn };
}

function checkTimeout(owner: string, timeout: Duration, runOn: FunctionSettings['runOn']): void {
  const value = typeof timeout === 'number' ? formatDuration(timeout) : JSON.stringify(timeout);
  if (typeof timeout !== 'number' || !(timeout >= seconds(3)))
    throw settingFailure(`the timeout of ${owner} must be at least seconds(3), got ${value}`);
  if (timeout > durations.maxAttemptTimeout)
    throw settingFailure(
      `the timeout of ${owner} must be at most 11 hours, got ${value}. Split longer work into steps`,
    );
  if (runOn === 'lambda' && timeout > durations.maxFunctionTimeout)
    throw settingFailure(
      `the timeout of ${owner} is ${value}, but Lambda allows 30 minutes. Shorten it, or set runOn: 'container'`,
    );
}
