import { restoreFailure } from '../../core/failures/failure-text.ts';
import { type Duration, elapsed, type Instant } from '../../core/time.ts';
import { getJobFields, type Reporter } from '../engine/telemetry.ts';
import type { JobRow, RunningJob } from '../row/job-row.ts';
import type { Ending } from './ending.ts';

export function emitEnding({ clock, observe }: Reporter, job: JobRow, ending: Ending): void {
  const fields = { ...getJobFields(job), at: clock.now() };
  if (ending.kind === 'retry' && ['failure', 'outage'].includes(ending.cause)) {
    const failingFor = measureFailing(job, fields.at);
    observe({ ...fields, kind: 'attempt-failed', failure: ending.failure, failingFor });
  }
  if (ending.kind === 'failed') observe({ ...fields, kind: 'job-failed', failure: ending.failure });
  else if (ending.kind === 'waiting' || ending.kind === 'retry') {
    const reason = ending.kind === 'retry' ? 'retry' : ending.reason;
    observe({ ...fields, kind: 'job-waiting', reason, wakeAt: job.wakeAt });
  } else observe({ ...fields, kind: `job-${ending.kind}` });
}

/** Reports a crash, and also the job's end if the crash has ended it. */
export function emitCrash(reporter: Reporter, crashed: RunningJob, job: JobRow): void {
  const at = reporter.clock.now();
  const leaseExpiredFor = elapsed(crashed.leaseUntil, at);
  const failingFor = measureFailing(job, at);
  reporter.observe({ ...getJobFields(job), at, kind: 'job-crashed', leaseExpiredFor, failingFor });
  if (job.status === 'cancelled') emitEnding(reporter, job, { kind: 'cancelled' });
  if (job.status !== 'failed') return;
  emitEnding(reporter, job, { kind: 'failed', failure: restoreFailure(job.failure) });
}

/** Returns `undefined` if the job is not retried, because it has ended. */
function measureFailing({ status, errorAt }: JobRow, now: Instant): Duration | undefined {
  return status === 'waiting' ? elapsed(errorAt ?? now, now) : undefined;
}
