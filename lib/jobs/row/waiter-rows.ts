import type { JobRow, JobState } from './job-row.ts';

/** Whether a row is a waiter row, which is recognized by its copy of the job's state. */
export const isWaiter = (row: object): row is { readonly job: JobState } => 'job' in row;

/**
 * Treats a stored row as a job without unpacking it (row-format.ts). Submitting a job needs none of the packed fields,
 * so this keeps the unpacking code out of every queue's bundle.
 */
export const asJob = (row: object) => row as JobRow;
