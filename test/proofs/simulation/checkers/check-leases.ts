import { elapsed, type Instant } from '../../../../lib/core/time.ts';
import type { JobRow } from '../../../../lib/jobs/row/job-row.ts';
import type { LocalParts } from '../../../../lib/local/assemble.ts';
import { type Checker, hadFault, isClaim, isCrash, type JobChange } from './checker.ts';

const toAttemptKey = (job: JobRow) => `${job.id}:${job.incarnation} ${job.generation}`;

/** Checks that only a job's owner renews its lease, and that a container neither runs a job too long nor too briefly. */
export function createLeaseChecker(parts: LocalParts): Checker {
  const claims = new Map<string, { readonly actor: string; readonly time: Instant }>();
  const crashed = new Set<string>();

  function recordClaim({ actor, after }: JobChange): undefined {
    claims.set(toAttemptKey(after), { actor, time: after.changedAt });
  }

  function checkRenewal({ actor, before, after }: JobChange): string | undefined {
    if (after.leaseUntil === before.leaseUntil) return undefined;
    if (before.status === 'running' && claims.get(toAttemptKey(before))?.actor === actor)
      return undefined;
    return `${actor} renewed the lease of job ${after.id}, which it did not own`;
  }

  function checkTimeout({ before, after }: JobChange): string | undefined {
    if (after.failures <= before.failures || after.failure?.code !== 'timed-out') return undefined;
    const timeout = findContainerJob(parts, after)?.timeout ?? 0;
    const claim = claims.get(toAttemptKey(before));
    if (claim === undefined || elapsed(claim.time, after.changedAt) >= timeout) return undefined;
    return `job ${after.id} was stopped before its timeout, but that was counted as a failure`;
  }

  return {
    checkJobChange(change) {
      if (isCrashInContainer(parts, change)) crashed.add(toAttemptKey(change.before));
      return isClaim(change) ? recordClaim(change) : (checkRenewal(change) ?? checkTimeout(change));
    },
    checkEffect(effect) {
      if (effect.kind !== 'step-started') return undefined;
      const { id, idempotencyKey, generation } = effect.attempt;
      if (!crashed.has(`${idempotencyKey} ${generation}`)) return undefined;
      return `${effect.actor} started step "${effect.name}" of job ${id} after its attempt counted as crashed`;
    },
  };
}

/** Checks that a job in a container outlives an outage of either DynamoDB or SQS. */
export function createOutageChecker(parts: LocalParts): Checker {
  const wasDown = (service: string) =>
    parts.faults.triggered.some(({ kind, target }) => kind === 'outage' && target === service);
  const hadOtherCause = () =>
    (wasDown('dynamodb') && wasDown('sqs')) || hadFault(parts, 'freeze', 'slow');
  /** Attempts whose worker knows of its claim. After a lost response it may not. */
  const started = new Set<string | undefined>();
  let hadExit = false;

  return {
    checkEffect(effect): undefined {
      hadExit ||= effect.kind === 'invocation-lost';
    },
    checkTelemetry(event) {
      if (event.kind === 'job-claimed') started.add(event.attemptId);
      if (event.kind !== 'lease-expired' || hadOtherCause()) return undefined;
      return `job ${event.job} was told to stop, although no other worker could get its message`;
    },
    checkJobChange(change) {
      const { actor, before } = change;
      if (!isCrashInContainer(parts, change) || !started.has(before.attemptId)) return undefined;
      if (hadExit || hadOtherCause() || hadFault(parts, 'shutdown')) return undefined;
      return `${actor} took job ${before.id} from a container that could have kept it`;
    },
  };
}

/** A scenario can also write a crash from outside, even while SQS hides the job's message. */
function isCrashInContainer(parts: LocalParts, change: JobChange): boolean {
  const { actor, before } = change;
  return isCrash(change) && actor !== 'outside' && findContainerJob(parts, before) !== undefined;
}

function findContainerJob({ settings, topology }: LocalParts, { name }: JobRow) {
  const queue = topology.queues.find(({ jobs }) => jobs.includes(name));
  return settings.jobs?.find((job) => job.name === name && queue?.runOn === 'container');
}
