/*
 * The idempotency keys of jobs and steps, and the names under which a job's row holds its saved steps, waits and
 * notifications. They must never change (see names.ts), because a job may continue after a deployment.
 */

import { sha256 } from '../ids.ts';
import { countBytes } from '../values/json.ts';
import { encodeKey } from './hashes.ts';
import type { Incarnation } from './job-keys.ts';

/** Returns `job.idempotencyKey`. With another key, a payment provider would take a retry for a new request. */
export const createIdempotencyKey = ({ id, incarnation }: Incarnation): string =>
  `${id}:${incarnation}`;

/**
 * Returns a step's idempotency key. With another key, a step that runs again after a deployment could charge twice.
 *
 * @param job - the job's whole row, because the key also depends on its {@link keyGenerationField}
 */
export function createStepKey(job: Incarnation, name: string): string {
  const generation = Reflect.get(job, keyGenerationField(name));
  const suffix = generation === undefined ? '' : `:${generation}`;
  return sha256(`${job.id}\n${job.incarnation}${suffix}\n${name}`).slice(0, 32);
}

/**
 * Returns the name of the field that gives a step a new idempotency key. When a retry forgets that the step succeeded,
 * it stores the job's `generation` in this field. That number rises with each attempt, and becomes part of the key.
 * Under another name, the step would get its old idempotency key back.
 */
export const keyGenerationField = (stepName: string): string => `redo#${toStepKey(stepName)}`;

/**
 * Returns a short hash of a step's name, for use in keys and field names. When a user erases a job to delete personal
 * data, the names of its steps are removed, but these hashes can stay. With another hash, a job would not find the
 * children that it has started.
 */
export const toStepKey = (name: string): string => sha256(name).slice(0, 12);

/**
 * Returns the name of the field that holds a *record*, such as a saved step. For a notification, pass its id as `name`.
 * Under another name, a job would not find its saved steps, and would run them again.
 */
export const recordField = (
  kind: 'children' | 'step' | 'wait' | 'notification',
  name: string,
): string => `${kind}#${name}`;

/**
 * Takes the place of an attempt's id in the `uploadedBy` of a step whose value was erased. The step then looks like one
 * whose value was in S3 and has been deleted, which every release reports as `missing`.
 */
export const erasedUpload = 'erased';

/** Whether a field is a kind of record that can contain the user's own names or data. */
export const isUserRecordField = (field: string): boolean =>
  /^(step|wait|notification)#/.test(field);

/**
 * Returns the id under which a notification is stored. An id of more than 64 bytes is shortened with a hash, because a
 * wait saves the id of the notification that it receives, and must reserve room for that id in advance. With another
 * formula, a notification that is sent twice could be received twice.
 */
export const toRecordId = (id: string): string => (countBytes(id) <= 64 ? id : encodeKey(id));

/**
 * Returns the name of the extra step in which a `job.all` or `job.call` with this name creates its child jobs. With
 * another name, a job that has saved this step would fail with `steps-changed`.
 */
export const nameStartStep = (name: string): string => `${name}${startSuffix}`;

const startSuffix = ' (start)';

/** The reverse of {@link nameStartStep}. Any other name is returned as it is. */
export const removeStartSuffix = (name: string): string =>
  name.endsWith(startSuffix) ? name.slice(0, -startSuffix.length) : name;

/**
 * Returns the id under which `postgres.step` records a step in PostgreSQL. With another id, SQL that has been committed
 * could run again.
 */
export const formatSqlStepId = (name: string, idempotencyKey: string): string =>
  `${name}:${idempotencyKey}`;
