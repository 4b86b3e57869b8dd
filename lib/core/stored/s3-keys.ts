/*
 * The keys of lanekeeper's objects in S3. They must never change (see names.ts). A job's row holds only a part of most
 * keys, so with another formula a job would lose its files and saved values, and the cleanup would miss old objects.
 */

import { type JobId, sha256 } from '../ids.ts';
import { encodeKey } from './hashes.ts';
import type { Incarnation } from './job-keys.ts';

/**
 * Returns the prefix of the S3 keys of a job's inputs. A job can have several, because a retry can replace its input.
 */
export const inputPrefix = ({ id, incarnation }: Incarnation): string =>
  `inputs/${id}/${incarnation}/`;

/**
 * Returns the S3 key of a large input. The key must end in the input's hash, because `hashInput` reads it from there.
 */
export const createInputKey = (job: Incarnation, ulid: string, json: string): string =>
  `${inputPrefix(job)}${ulid}-${sha256(json)}`;

/** Whether an S3 key is that of an input of this job, in any incarnation. */
export const isInputOf = (id: JobId, key: string): boolean => key.startsWith(`inputs/${id}/`);

/** Returns the start of the S3 keys of all uploads of one incarnation. */
export function getIncarnationPrefix({ id, incarnation }: Incarnation): string {
  return `results/${id}/${incarnation}/`;
}

/** The fields of a job's row that identify an attempt, which is one run of the job by one worker. */
interface AttemptIdentity {
  readonly id: JobId;
  readonly incarnation: string;
  readonly generation: number;
  readonly attemptId: string;
}

/** Returns the S3 key of an attempt's object. Two attempts never share a key, so no object is ever overwritten. */
export function candidateKey(attempt: AttemptIdentity, name: string): string {
  const generation = String(attempt.generation).padStart(10, '0');
  return `${getIncarnationPrefix(attempt)}${generation}/${attempt.attemptId}/${name}`;
}

/** Returns the id by which a saved step refers to a file. It is the end of the file's key, from the generation on. */
export const toCandidateId = (job: Incarnation, key: string): string =>
  key.slice(getIncarnationPrefix(job).length);

/** Captures the five parts of a key: the job id, the incarnation, the generation, the attempt id and the name. */
const keyPattern =
  /^results\/([A-Za-z0-9-]+-[0-9a-f]{32})\/([0-9A-Z]{26})\/(\d{10})\/([0-9A-Za-z]+)\/((?:steps\/)?[A-Za-z0-9._-]{1,128})$/;

/** Reads a key that {@link candidateKey} built. Returns `undefined` for any other key. */
export function parseCandidateKey(
  key: string,
): (AttemptIdentity & { readonly name: string }) | undefined {
  const parts = keyPattern.exec(key);
  if (parts === null) return undefined;
  const [, id = '', incarnation = '', generation, attemptId = '', name = ''] = parts;
  return { id: id as JobId, incarnation, generation: Number(generation), attemptId, name };
}

/** Returns the last part of the key of a step's value that doesn't fit into the job's row. */
export const stepValueName = (stepName: string): string => `steps/${toObjectName(stepName)}`;

/**
 * Returns the last part of the key of an input's generated defaults, if they don't fit into the job's row. They are
 * stored like the value of a step with an empty name, which no real step can have.
 */
export const inputDefaultsName = (): string => stepValueName('');

/**
 * Returns a name that is safe in an S3 key and in a URL. A name of up to 128 letters, digits, `_`, `.` and `-` stays as
 * it is, except for `.` and `..`. Any other name is encoded.
 */
export function toObjectName(name: string): string {
  return /^(?!\.\.?$)[\w.-]{1,128}$/.test(name) ? name : encodeKey(name);
}

/**
 * Lambda limits the size of environment variables, so a long map of targets or jobs is stored in S3, under `prefix`.
 * The variable then refers to that object with the special key `entry`, as in `{ "*": "settings/….json" }`.
 */
export const storedNames = { entry: '*', prefix: 'settings/' } as const;
