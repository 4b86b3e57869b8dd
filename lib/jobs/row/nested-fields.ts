// The types of the objects that are nested in a job's row (job-row.ts).

import type { JobId } from '../../core/ids.ts';
import type { Instant } from '../../core/time.ts';

/** A list of generated values as JSON, or else the attempt that has uploaded that JSON to S3. */
export type InputDefaults =
  | { readonly json: string; readonly uploadedBy?: undefined }
  | { readonly json?: undefined; readonly generation: number; readonly uploadedBy: string };

/** The job that has started this job as its child, and waits for it. */
export interface Parent {
  readonly id: JobId;
  readonly incarnation: string;
  /** The key of the parent's step that started the child. */
  readonly step: string;
  /** A step creates its children in batches. These are the number of the child's batch, and its place in that batch. */
  readonly batch: number;
  readonly index: number;
  /** The semaphore keys of the groups of the parent and its ancestors. A child in one of them would deadlock. */
  readonly groups: readonly string[];
}

/** An attempt that didn't succeed. */
export interface PastAttempt {
  readonly generation: number;
  readonly startedAt: Instant | undefined;
  readonly endedAt: Instant;
  readonly worker: string | undefined;
  /** The code or the name of its error, or `crashed` or `stopped-by-operator`. */
  readonly code: string;
  /** The step that failed, if it is known and its name is short. */
  readonly step?: string | undefined;
  /**
   * How many attempts had been unsuccessful, including this one. It is stored from the tenth on, because the list then
   * begins to lose its oldest attempts. A list that an earlier release has filled doesn't have it.
   */
  readonly count?: number | undefined;
}
