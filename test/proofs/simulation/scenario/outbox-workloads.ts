import { add, hours, milliseconds, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { FaultTarget } from '../../../../lib/local/faults/faults.ts';
import { type Action, idle, type Picker, repeatCommits } from './actions.ts';
import type { Workload } from './workloads.ts';

/** The timer stands in for the stream, freezes in one run, and thaws after later runs have done its work. */
export function generateFrozenTimer(pick: Picker): Workload {
  const at = pick.oneOf(['mark-reconciled', 'mark-reconciled', 'publish', 'assign']);
  const target: FaultTarget = {
    functionName: 'timer',
    at,
    when: 'before',
    nth: pick.oneOf([1, 2]),
  };
  const first = { ...pick.submitAction('a', minutes(1)), behaviour: 'fail' } as const;
  return {
    actions: [
      first,
      { ...first, key: 'b', wait: minutes(8) },
      { kind: 'retry', job: first.job, key: 'a', wait: minutes(2) },
      pick.jobAction(),
    ],
    faults: [
      { kind: 'outage', service: 'stream', start: zero, duration: hours(1) },
      { kind: 'freeze', target, thawAt: seconds(pick.oneOf([400, 541, 600, 1_200])) },
    ],
  };
}

/** The relay's write that marks a failed job as reconciled arrives after an operator has retried that job. */
export function generateLateReconciledUpdate(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', seconds(5)), job: 'task', behaviour: 'fail' } as const;
  const target: FaultTarget = { functionName: 'relay', at: 'mark-reconciled', when: 'before' };
  return {
    actions: [submit, { kind: 'retry', job: 'task', key: 'a', wait: minutes(1) }],
    faults: [{ kind: 'freeze', target, thawAt: seconds(pick.oneOf([6, 20])) }],
    jobDelay: { probability: 0, maxMs: 0 },
  };
}

/** A cancellation is committed long after its timestamp, and the stream loses it, so only the timer can publish it. */
export function generateLateCancel(pick: Picker): Workload {
  const submitAt = minutes(pick.oneOf([25, 30, 35]));
  const cancelAt = add(submitAt, minutes(1));
  const job = pick.jobName();
  return {
    actions: [
      idle(submitAt),
      { ...pick.submitAction('a', minutes(1)), job },
      { kind: 'cancel', job, key: 'a', force: false, wait: minutes(2) },
      pick.jobAction(),
    ],
    faults: [
      { kind: 'outage', service: 'lambda', start: zero, duration: hours(4) },
      { kind: 'slow', point: 'complete', start: cancelAt, delay: minutes(40) },
      { kind: 'dropBatch', start: add(cancelAt, seconds(30)) },
    ],
  };
}

/** The stream loses an event, and its job is retried before or after the timer finds it. */
export function generateLostEvent(pick: Picker): Workload {
  const job = pick.jobName();
  return {
    actions: [
      { ...pick.submitAction('a', minutes(3)), job, behaviour: 'fail' },
      { kind: 'retry', job, key: 'a', wait: pick.oneOf([seconds(30), minutes(30)]) },
      pick.boolean(0.9) ? { kind: 'retry', job, key: 'a', wait: minutes(1) } : pick.jobAction(),
      pick.jobAction(),
    ],
    faults: [
      // The second attempt takes a while, so that the lost batch has its event and not its job message.
      { kind: 'slow', point: 'handle', start: seconds(179), delay: seconds(15) },
      { kind: 'dropBatch', start: pick.boolean(0.8) ? seconds(190) : milliseconds(300) },
    ],
  };
}

/** The stream loses an event, and SQS is down for hours when the timer tries to send it. */
export function generateFailedResend(pick: Picker): Workload {
  return {
    actions: [pick.submitAction('a', minutes(1)), pick.jobAction(), pick.jobAction()],
    faults: [
      { kind: 'dropBatch', start: zero },
      { kind: 'outage', service: 'sqs', start: minutes(1), duration: hours(pick.oneOf([3, 4])) },
    ],
  };
}

/** The stream loses an event, and an operator tries to erase the job before its consumer has that event. */
export function generateEarlyErasure(pick: Picker): Workload {
  const job = pick.jobName();
  const target: FaultTarget = { functionName: 'projector', at: 'commit', when: 'before' };
  return {
    actions: [
      { ...pick.submitAction('a', seconds(30)), job, behaviour: 'fail' },
      { kind: 'retry', job, key: 'a', wait: minutes(1) },
      { kind: 'erase', job, key: 'a', wait: minutes(5) },
      { kind: 'erase', job, key: 'a', wait: seconds(1) },
      { kind: 'read', job, key: 'a', wait: zero },
    ],
    faults: [
      { kind: 'dropBatch', start: milliseconds(300) },
      { kind: 'freeze', target, thawAt: minutes(3) },
    ],
  };
}

/** The writes of the sweeper and of the timer arrive twice, while they deal with an orphan and a rejected event. */
export function generateRepeatedUpkeep(pick: Picker): Workload {
  const first = { ...pick.submitAction('a', minutes(1)), behaviour: 'no-result' } as const;
  return {
    actions: [
      first,
      { ...first, key: 'b', behaviour: 'complete', wait: hours(1.5) },
      ...['a', 'b'].map((key): Action => ({ kind: 'read', job: first.job, key, wait: zero })),
    ],
    faults: [
      ...Array(pick.oneOf([1, 4])).fill({ kind: 'rejectMessage', start: milliseconds(300) }),
      ...repeatCommits(minutes(pick.oneOf([1, 59])), minutes(pick.oneOf([1, 10]))),
    ],
  };
}

/** The projector gets an event again that it has already applied. */
export function generateRedeliveredEvent(pick: Picker): Workload {
  return {
    actions: [{ ...pick.submitAction('a'), behaviour: pick.oneOf(['no-result', 'fail']) }],
    faults: [{ kind: 'deliverTwice', queue: 'projector.fifo', start: zero }],
  };
}
