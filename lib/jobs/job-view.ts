import { assertNever } from '../core/assert-never.ts';
import { type Failure, permanent } from '../core/failure.ts';
import type { Json } from '../core/json.ts';
import type { Instant } from '../core/time.ts';
import type { ObjectInfo } from '../ports/bucket.ts';
import type { JobIdentity } from './define-job.ts';
import { hasEnded, type JobRow, type WaitReason } from './job-row.ts';

/** A job as callers see it. Its fields depend on its status. */
export type JobView<Data> = JobIdentity & { readonly version: number } & (
    | { readonly status: 'queued' | 'cancelled' }
    | {
        readonly status: 'running';
        readonly progress: Json | undefined;
        readonly cancelRequestedAt: Instant | undefined;
      }
    /** The wait ends at `wakeAt` if it has one, or as soon as the job gets a notification whose name is in `waitsFor`. */
    | {
        readonly status: 'waiting';
        readonly reason: WaitReason;
        readonly wakeAt: Instant | undefined;
        readonly waitsFor: readonly string[];
      }
    | { readonly status: 'succeeded'; readonly data: Data; readonly result: ObjectInfo | undefined }
    | { readonly status: 'failed'; readonly failure: Failure }
    /** The job has ended, and an operator has removed its data. Or its `retention` is over, and it is being deleted. */
    | {
        readonly status: 'erased';
        readonly finalStatus: 'succeeded' | 'failed' | 'cancelled';
        readonly erasedAt: Instant;
      }
  );

export function createJobView<Data>(job: JobRow): JobView<Data> {
  const { id, jobKey: key, groupId, generation, version, erasedAt } = job;
  const identity = { id, key, groupId, generation, version };
  if (erasedAt !== undefined && hasEnded(job))
    return { ...identity, status: 'erased', finalStatus: job.status, erasedAt };
  switch (job.status) {
    case 'queued':
    case 'cancelled':
      return { ...identity, status: job.status };
    case 'running': {
      const { progress, cancelRequestedAt } = job;
      return { ...identity, status: 'running', progress, cancelRequestedAt };
    }
    case 'waiting': {
      const { reason, wakeAt, waitsFor = [] } = job;
      return { ...identity, status: 'waiting', reason, wakeAt, waitsFor };
    }
    case 'succeeded': {
      // The row holds the output only in the event.
      const data = job.events.at(-1)?.data as Data;
      return { ...identity, status: 'succeeded', data, result: job.result };
    }
    case 'failed': {
      const { code, message, facts } = job.failure;
      return { ...identity, status: 'failed', failure: permanent(code, message, { facts }) };
    }
    default:
      return assertNever(job);
  }
}
