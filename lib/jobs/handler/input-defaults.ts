/*
 * Gives every attempt of a job the same generated defaults in its input. Otherwise a job with the input
 * `code: z.string().default(randomUUID)` would register one code, sleep, and then mail another.
 *
 * The first attempt saves the values that it has generated before it runs the job's code. They are stored beside the
 * input and not in it, so that a repeated submission still has the same input.
 */

import { readText } from '../../core/ports/bucket.ts';
import { hashInput } from '../../core/stored/hashes.ts';
import { inputDefaultsName } from '../../core/stored/s3-keys.ts';
import type { GeneratedValue } from '../../core/values/generated-defaults.ts';
import { countBytes } from '../../core/values/json.ts';
import type { AttemptState } from '../attempt/attempt.ts';
import { inputDefaultsKey } from '../candidates.ts';
import { jobSizes } from '../constants.ts';
import { buildUpdate } from '../engine/job-writes.ts';
import { sameOwnerConditions } from '../fencing.ts';
import type { InputDefaults } from '../row/nested-fields.ts';
import { sendSaveWrite } from '../steps/save-write.ts';

interface SavedDefaults {
  /** The hash of the input for which the values were generated. */
  readonly inputHash: string;
  readonly values: readonly GeneratedValue[];
}

/** Returns the values that earlier attempts have generated. It takes a request only if they are in S3. */
export async function loadInputDefaults({
  backend,
  job,
}: AttemptState): Promise<readonly GeneratedValue[]> {
  const key = inputDefaultsKey(job);
  const json = key === undefined ? job.inputDefaults?.json : await readText(backend.bucket, key);
  if (json === undefined) return [];
  const { inputHash, values }: SavedDefaults = JSON.parse(json);
  if (inputHash === hashInput(job)) return values;
  // An operator has corrected the input, so an index may now stand for another item, which must not get the old id.
  return values.filter(({ path }) => path.every((name) => typeof name === 'string'));
}

/** Saves all generated values of the job, in the same places as a step's value. */
export async function saveInputDefaults(
  attempt: AttemptState,
  values: readonly GeneratedValue[],
): Promise<void> {
  const { job } = attempt;
  const json = JSON.stringify({ inputHash: hashInput(job), values } satisfies SavedDefaults);
  let inputDefaults: InputDefaults = { json };
  if (countBytes(json) > jobSizes.inlineStepValues) {
    await attempt.upload(inputDefaultsName(), json, { contentType: 'application/json' });
    inputDefaults = { generation: job.generation, uploadedBy: job.attemptId };
  }
  const write = buildUpdate(job, { inputDefaults }, sameOwnerConditions(job));
  await attempt.sendInTurn(() => sendSaveWrite(attempt, write, 'step'));
}
