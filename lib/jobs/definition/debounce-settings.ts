// Defines and validates a job's `debounce` setting. debounce/debounce-row.ts explains how debouncing works.

import { fatal, settingFailure } from '../../core/failures/failure.ts';
import { hashDebounceKey } from '../../core/stored/debounce-keys.ts';
import { type Duration, days, seconds } from '../../core/time.ts';
import type { DebounceRequest } from '../row/debounce-fields.ts';
import { callForValue, findKey, invalidSetting } from './input-functions.ts';

/**
 * The settings of a job's `debounce`. Of the jobs with the same debounce key that haven't started yet, normally only the
 * newest runs. The others get the status `superseded`, lose their input, and publish no event.
 *
 * Each update still needs its own job key, such as `p7:40`, so a job key that equals the debounce key is refused. A
 * debounced job takes no `startAt` and no `notifications`, and a parent can't wait for it with `job.call` or
 * `job.all`.
 */
export interface DebounceSettings<In> {
  /**
   * A function that returns a job's debounce key, such as a product's id. It receives the same validated input as
   * `run`, and may return any text of up to 1,024 bytes. The key counts separately for each job name and group, and it
   * is also the job's `group` unless you set one.
   */
  readonly key: (input: In) => string;
  /**
   * A function that returns the version of a job's input, as an integer from 0 to `Number.MAX_SAFE_INTEGER`. The job
   * with the highest version is the newest, and between equal versions, the later submission is newer.
   *
   * A key's highest version is remembered until its job is deleted at the end of its `retention`, so a lower version
   * doesn't run even if it arrives much later.
   *
   * @default the job that was submitted last is the newest
   */
  readonly version?: (input: In) => number;
  /** How long the newest job waits after the key's last submission, from 1 second to 366 days. */
  readonly quiet: Duration;
  /**
   * The longest time for which further submissions can delay an update, from `quiet` to 366 days. The update may then
   * still have to wait for its group and its limit.
   */
  readonly maxWait: Duration;
}

export type Debounce = DebounceSettings<unknown>;

/** @throws Failure `setting-invalid` */
export function resolveDebounce(
  jobName: string,
  settings: Debounce | undefined,
  hasNotifications: boolean,
): Debounce | undefined {
  if (settings === undefined) return undefined;
  const { key, version, quiet, maxWait } = settings;
  if (typeof key !== 'function') throw invalidSetting(jobName, 'debounce.key', 'a function', key);
  if (version !== undefined && typeof version !== 'function')
    throw invalidSetting(jobName, 'debounce.version', 'a function', version);
  if (!isWait(quiet, seconds(1)))
    throw invalidSetting(jobName, 'debounce.quiet', 'from seconds(1) to days(366)', quiet);
  if (!isWait(maxWait, quiet))
    throw invalidSetting(jobName, 'debounce.maxWait', 'from "quiet" to days(366)', maxWait);
  if (hasNotifications)
    throw settingFailure(
      `job "${jobName}" can't have both "debounce" and "notifications", because a superseded job's notifications would be lost. Let it submit a second job that waits for them`,
    );
  return { key, quiet, maxWait, ...(version && { version }) };
}

export const isWait = (value: unknown, shortest: number): value is Duration =>
  typeof value === 'number' && value >= shortest && value <= days(366);

export const isVersion = (value: unknown): value is number =>
  Number.isSafeInteger(value) && Number(value) >= 0;

/** Returns the debounce key of an input. @throws Failure `debounce-invalid` */
export const findDebounceKey = ({ key }: Debounce, input: unknown): string =>
  findKey(key, input, 'debounce-invalid', 'the debounce key');

/** Returns what a new job's row stores about its debouncing. @throws Failure `debounce-invalid` */
export function chooseDebounce(
  debounce: Debounce,
  groupId: string,
  input: unknown,
): DebounceRequest {
  const { version } = debounce;
  return {
    hash: hashDebounceKey(groupId, findDebounceKey(debounce, input)),
    version: version && findVersion(() => version(input)),
    quiet: Math.ceil(debounce.quiet),
    maxWait: Math.ceil(debounce.maxWait),
  };
}

function findVersion(getVersion: () => number): number {
  const version = callForValue(getVersion, 'debounce-invalid', 'the version', 'an integer');
  if (isVersion(version)) return version;
  throw fatal(
    'debounce-invalid',
    `debounce.version must return a safe integer of at least 0, such as Date.parse(updatedAt), got ${typeof version === 'number' ? version : typeof version}`,
  );
}
