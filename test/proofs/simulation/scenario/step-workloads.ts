import { add, type Duration, hours, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { FaultTarget } from '../../../../lib/local/faults/faults.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { type Action, type JobReference, type Picker, repeatCommits } from './actions.ts';
import { approvalTimeout } from './step-jobs.ts';
import type { Workload } from './workloads.ts';

const approve = ({ job, key }: JobReference, id: string, wait: Duration = zero) =>
  ({ kind: 'notify', job, key, name: 'approval', id, wait }) as const;

/** Senders and operators all act on one job with steps, while its saves and waits are lost, late or repeated. */
export function generateBusyJob(pick: Picker): Workload {
  const submit = {
    ...pick.submitAction('a'),
    behaviour: pick.oneOf(['steps', 'approval', 'two-waits', 'two-waits']),
  };
  const actions = Array.from({ length: 6 }, () =>
    pick.boolean(0.4)
      ? approve(submit, pick.oneOf(['1', '2', '3']), seconds(1))
      : pick.jobAction(submit),
  );
  const kind = pick.oneOf(['loseResponse', 'slow', 'arriveLate', 'arriveTwice']);
  const call = { point: pick.oneOf(['save', 'wait', 'wake']), start: zero };
  const delay = seconds(pick.oneOf([1, 20, 200]));
  return {
    actions: [submit, ...actions],
    faults: [kind === 'loseResponse' ? { kind, ...call } : { kind, ...call, delay }],
  };
}

export function generateCommits(pick: Picker): Workload {
  return pick.boolean(0.5) ? generateTroubledCommit(pick) : generateLateCommit(pick);
}

/** A commit is repeated, lost, half visible or overtaken, while operators act on its job. */
function generateTroubledCommit(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', seconds(3)), behaviour: 'commits' } as const;
  const call = { point: 'save', start: zero } as const;
  const target: FaultTarget = {
    at: 'save',
    when: pick.oneOf(['before', 'after']),
    nth: pick.oneOf([1, 2, 3]),
  };
  const trouble = pick.oneOf<PlannedFault>([
    { kind: 'crash', target },
    { kind: 'freeze', target, thawAt: seconds(pick.oneOf([5, 480])) },
    { kind: 'splitTransaction', ...call, delay: seconds(pick.oneOf([0.4, 3])) },
    { kind: 'conflict', ...call },
  ]);
  const repeat = pick.oneOf<PlannedFault>([
    { kind: 'loseResponse', ...call },
    { kind: 'arriveTwice', ...call, delay: seconds(2) },
  ]);
  return {
    actions: [
      { kind: 'fix-bug', wait: zero },
      submit,
      pick.jobAction(submit),
      pick.jobAction(submit),
    ],
    faults: [repeat, trouble],
  };
}

/** A commit is refused by its condition. Its first send is still under way, and arrives when the condition holds. */
function generateLateCommit(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', seconds(3)), behaviour: 'commits' } as const;
  return {
    actions: [
      submit,
      { kind: 'fix-bug', wait: seconds(pick.oneOf([1, 20])) },
      pick.jobAction(submit),
    ],
    faults: [
      { kind: 'arriveLate', point: 'save', start: zero, delay: seconds(pick.oneOf([5, 7])) },
    ],
  };
}

/** A notification overtakes the write that begins its wait, or the one that saves the timeout. */
export function generateCloseNotification(pick: Picker, point: 'wait' | 'save'): Workload {
  const pause = seconds(pick.oneOf([45, 150]));
  // The first save is that of a step.
  const [nth, time] = point === 'wait' ? [1, pause] : [2, add(approvalTimeout, pause)];
  const submit = { ...pick.submitAction('a', time), behaviour: 'approval' } as const;
  const thawAt = add(time, seconds(pick.oneOf([1, 1, 100])));
  return {
    actions: [submit, approve(submit, '1', seconds(5)), pick.jobAction(submit)],
    faults: [{ kind: 'freeze', target: { at: point, nth, when: 'before' }, thawAt }],
  };
}

/** A notification is delayed after its sender has read the job. Meanwhile others take its id and its room. */
export function generateRacingSenders(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', minutes(3)), behaviour: 'approval' } as const;
  const ids = pick.boolean(0.5) ? '11' : '123456789';
  const comments = [...ids].map((id): Action => ({ ...approve(submit, id), name: 'comment' }));
  return {
    actions: [submit, ...comments, { kind: 'idle', wait: minutes(1) }, approve(submit, 'last')],
    faults: [{ kind: 'slow', point: 'commit', start: seconds(179), delay: seconds(20) }],
  };
}

/** A sender reads a job before it has started, and its notification arrives when the job is waiting or has ended. */
export function generateLateNotification(pick: Picker): Workload {
  const submit = {
    ...pick.submitAction('a', seconds(30)),
    job: 'task',
    startIn: minutes(2),
  } as const;
  return {
    actions: [
      { ...submit, behaviour: pick.oneOf(['approval', 'two-waits', 'no-result']) },
      approve(submit, '1', minutes(6)),
    ],
    faults: [{ kind: 'slow', point: 'commit', start: seconds(29), delay: minutes(5) }],
  };
}

/** A worker freezes while it saves a step. It thaws after its job has gone on, or was cancelled and erased. */
export function generateLateSave(pick: Picker): Workload {
  const submit = {
    ...pick.submitAction('a', seconds(45)),
    behaviour: pick.oneOf(['steps', 'approval']),
  };
  const common = { job: submit.job, key: 'a', wait: seconds(5) };
  const interventions = pick.oneOf<readonly Action[]>([
    [],
    [{ kind: 'force-retry', ...common }],
    [
      { kind: 'cancel', force: true, ...common },
      { kind: 'erase', ...common },
    ],
  ]);
  const target: FaultTarget = { at: 'save', when: 'before', nth: pick.oneOf([1, 1, 1, 2, 3]) };
  return {
    actions: [submit, ...interventions],
    faults: [{ kind: 'freeze', target, thawAt: seconds(pick.oneOf([52, 363, 480, 1_200])) }],
  };
}

/** A job has refunded and failed. Operators retry it from a step and cancel it, while their writes are lost or repeated. */
export function generateRetryFromStep(pick: Picker): Workload {
  const wait = add(approvalTimeout, minutes(5));
  const submit = { ...pick.submitAction('a', wait), behaviour: 'approval' } as const;
  const common = { job: submit.job, key: 'a' };
  const retry = (from: string): Action => ({ kind: 'retry-from', ...common, from, wait });
  const lostResponse = { kind: 'loseResponse', point: 'commit', start: wait } as const;
  return {
    actions: [
      submit,
      retry(pick.oneOf(['charge', 'charge', 'approval'])),
      pick.oneOf<Action>([
        retry('charge'),
        retry('refund'),
        { kind: 'cancel', force: false, ...common, wait: zero },
      ]),
      { kind: 'force-retry', ...common, wait: zero },
      pick.jobAction(submit),
    ],
    faults: pick.boolean(0.5)
      ? repeatCommits(wait, seconds(pick.oneOf([1, 1_000])))
      : [lostResponse],
  };
}

/** A job that a bug has failed gets notifications, which may overtake an operator's retry, cancel or erasure. */
export function generateNotifiedFailure(pick: Picker): Workload {
  const submit = {
    ...pick.submitAction('a', minutes(10)),
    behaviour: 'approval-after-bug',
  } as const;
  const common = { job: submit.job, key: 'a', wait: seconds(5) };
  // These two replace the whole row.
  const replacements: Action[] = [
    { kind: 'retry-from', from: 'reserve', ...common },
    { kind: 'erase', ...common },
  ];
  const updates: Action[] = [
    { kind: 'retry', ...common },
    { kind: 'cancel', force: false, ...common },
  ];
  const kind = pick.boolean(0.8) ? 'slow' : 'arriveTwice';
  return {
    actions: [
      submit,
      pick.oneOf(pick.boolean(0.7) ? replacements : updates),
      approve(submit, '1', minutes(1)),
      pick.oneOf([...replacements, ...updates]),
      approve(submit, '2'),
    ],
    faults: [{ kind, point: 'commit', start: seconds(599), delay: seconds(20) }],
  };
}

/** The timer freezes while it wakes a job, so its write arrives after the wait has ended in another way. */
export function generateLateWakeUp(pick: Picker): Workload {
  const submit = {
    ...pick.submitAction('a', add(approvalTimeout, seconds(45))),
    behaviour: pick.oneOf(['approval', 'two-waits']),
  };
  const target: FaultTarget = { functionName: 'wake-ups', at: 'wake', when: 'before' };
  return {
    actions: [submit, pick.boolean(0.5) ? approve(submit, '1') : pick.jobAction(submit)],
    faults: [{ kind: 'freeze', target, thawAt: minutes(pick.oneOf([11, 13, 20])) }],
  };
}

/** The timer can't work when a job is due. It must wake the job once it is back. */
export function generateTimerOutage(pick: Picker): Workload {
  const outage = pick.oneOf([
    { service: 'timer', duration: hours(2) },
    { service: 'dynamodb', duration: minutes(5) },
  ]);
  return {
    actions: [
      { ...pick.submitAction('a', minutes(1)), job: 'task', startIn: minutes(5) },
      pick.jobAction(),
    ],
    faults: [{ kind: 'outage', start: minutes(2), ...outage }],
  };
}

/** A schedule runs beside other jobs, while its function crashes, freezes or is down for longer than it catches up. */
export function generateSchedule(pick: Picker): Workload {
  // The first commit starts the schedule. Then each scheduled run has one of its own.
  const scheduler = { functionName: 'schedules', at: 'commit' } as const;
  const faults: PlannedFault[] = [
    { kind: 'arriveTwice', point: 'submit', start: minutes(4), delay: minutes(11) },
    {
      kind: 'freeze',
      target: { ...scheduler, when: 'before', nth: pick.oneOf([2, 2, 3]) },
      thawAt: minutes(pick.oneOf([7, 12])),
    },
    {
      kind: 'crash',
      target: {
        ...scheduler,
        when: pick.oneOf(['before', 'after']),
        nth: pick.oneOf([2, 3, 4]),
      },
    },
    {
      kind: 'outage',
      service: 'timer',
      start: minutes(8),
      duration: minutes(pick.oneOf([4, 9, 9])),
    },
  ];
  return {
    actions: [
      { kind: 'use-schedule', wait: minutes(5) },
      pick.jobAction(),
      { kind: 'idle', wait: minutes(12) },
    ],
    faults: faults.filter(() => pick.boolean(0.75)),
  };
}
