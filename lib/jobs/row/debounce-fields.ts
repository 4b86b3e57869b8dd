// The fields that the row of a debounced job has. debounce/debounce-row.ts explains how they are used.

import type { Instant } from '../../core/time.ts';

/** What a debounced job gets from its input and its settings when it is submitted. */
export interface DebounceRequest {
  /** Stands for the job's debounce key and its group. */
  readonly hash: string;
  /** The result of the setting `debounce.version`. It is unrelated to the `version` of the job's row. */
  readonly version?: number | undefined;
  /** The two settings, in milliseconds. */
  readonly quiet: number;
  readonly maxWait: number;
}

/** What a debounced job also gets when it is compared with the other jobs of its key, and found to be the newest. */
export interface DebounceRank {
  /** A number that is higher for each newer job of the key. */
  readonly rank: number;
  /** The job's position in its group when it was submitted. */
  readonly position: number;
  /** When the oldest of the updates that this job stands for was submitted. `maxWait` counts from this time. */
  readonly since: Instant;
  /** Set if an older job has passed its turn on to this job, which then can't be superseded by a later update. */
  readonly mustRun?: true;
  /** Set if the job's tenant has a debounce row of its own, because another tenant uses the same debounce key. */
  readonly tenantHash?: string;
}

export type JobDebounce = DebounceRequest & Partial<DebounceRank>;

/** The newer job that has made a debounced job unnecessary. */
export interface SupersedingJob {
  /** Its job key. */
  readonly key: string;
  /** The result of its `debounce.version`. */
  readonly version?: number | undefined;
}
