// Workloads in which healthy work shares a process, a group or an invocation with other work, and must not pay for it.

import { createJobId } from '../../../../lib/core/stored/job-keys.ts';
import { hours, zero } from '../../../../lib/core/time.ts';
import type { SimulatedEnvironment } from '../../../../lib/local/simulation/plan.ts';
import { type Action, delayFirstPoll, idle, type Picker } from './actions.ts';
import { jobs } from './jobs.ts';
import type { Workload } from './workloads.ts';

/** A queue allows few receives, and has a long group whose messages each fail once or take most of the timeout. */
export function generateFewReceives(pick: Picker): Workload {
  const queue = pick.oneOf(['blocking.fifo', 'dead-lettering.fifo']);
  const body = pick.oneOf([
    { failures: 1, durationMs: 0, isDeferred: false },
    { failures: 0, durationMs: 40_000, isDeferred: false },
  ]);
  const send: Action = { kind: 'send', queue, group: 'A', body, wait: zero };
  return {
    actions: [
      { kind: 'use-few-receives', maxReceiveCount: pick.oneOf([5, 5, 6, 10]), wait: zero },
      ...Array<Action>(pick.oneOf([6, 10, 14])).fill(send),
      // The bug is fixed after the last action, and no message fails then.
      idle(hours(1)),
    ],
    faults: [delayFirstPoll],
  };
}

/** One job kills its process in every attempt, while jobs of other groups are running there. */
export function generateCrashingJob(pick: Picker): Workload {
  const submit = { kind: 'submit', job: 'task', wait: zero } as const;
  const healthy = [...'bcde'].slice(0, pick.oneOf([2, 4]));
  return {
    actions: [
      idle(zero),
      { ...submit, key: 'a', group: 'a', behaviour: 'crashes' },
      ...healthy.map((key): Action => ({ ...submit, key, group: key, behaviour: 'long' })),
    ],
    faults: [delayFirstPoll],
    jobDelay: { probability: 0, maxMs: 0 },
  };
}

/** Whether any fault has occurred besides the one that makes the first messages arrive together. */
export const hadOtherFaults = (local: SimulatedEnvironment): boolean =>
  local.triggeredFaults().length > 1;

/** Returns a description of each violation. */
export function checkNeighbours(
  local: SimulatedEnvironment,
  actions: readonly Action[],
): readonly string[] {
  if (hadOtherFaults(local)) return [];
  if (actions.some(({ kind }) => kind === 'use-few-receives')) return checkHealthyMessages(local);
  const hasCrashingJob = actions.some(
    (action) => action.kind === 'submit' && action.behaviour === 'crashes',
  );
  if (!hasCrashingJob) return [];
  const isOnLambda = actions.every(({ kind }) => kind !== 'use-containers');
  return [...checkHealthyJobs(local), ...(isOnLambda ? checkIsolation(local) : [])];
}

function checkHealthyJobs(local: SimulatedEnvironment): string[] {
  return local
    .events(jobs.task)
    .filter(({ type, job }) => type === 'task.failed' && job.key !== 'a')
    .map(({ job }) => `job ${job.id} failed for the crashes of another job`);
}

/** After its first crash, the crashing job has each invocation to itself. */
function checkIsolation(local: SimulatedEnvironment): string[] {
  const ids = local.telemetry('job-crashed').map(({ job }) => job);
  return ids
    .filter((id, index) => id !== createJobId('task', 'a') && ids.indexOf(id) < index)
    .map((id) => `job ${id} was in a second crash of another job`);
}

function checkHealthyMessages(local: SimulatedEnvironment): string[] {
  return local
    .telemetry('message-failed')
    .filter(({ failure }) => failure.code === 'timed-out')
    .map(({ messageId }) => `message ${messageId} was started without enough time`);
}
