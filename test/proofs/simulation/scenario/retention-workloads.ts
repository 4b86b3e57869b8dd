import { add, hours, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import { type Action, idle, type Picker, repeatCommits } from './actions.ts';
import { behaviours } from './jobs.ts';
import type { Workload } from './workloads.ts';

// With this action, a job that ends in the first hour expires after 25 hours, and is deleted then.
const useRetention: Action = { kind: 'use-retention', wait: minutes(1) };

/** The write that expires a failed job arrives after an operator has retried it. */
export function generateLateExpiry(pick: Picker): Workload {
  // Only an expected failure expires. Its draft is swept twice before that, which takes an hour more.
  const fields = { job: 'task', behaviour: 'fail', isLarge: true } as const;
  const submit = { ...pick.submitAction('a', hours(26)), ...fields };
  const retry = { kind: 'retry', job: submit.job, key: 'a', wait: minutes(10) } as const;
  const thawAt = add(hours(26), minutes(pick.oneOf([2, 5, 70])));
  return {
    actions: [useRetention, submit, retry, pick.jobAction(submit), idle(hours(2))],
    faults: [{ kind: 'freeze', target: { at: 'expire', when: 'before' }, thawAt }],
  };
}

/** A job that a bug has failed gets a notification, before or after the time of its retention. */
export function generateOldFailure(pick: Picker): Workload {
  const delay = pick.oneOf([1, 25]);
  const submit = {
    ...pick.submitAction('a', hours(delay)),
    job: 'task',
    behaviour: 'approval-after-bug',
  } as const;
  const notify: Action = {
    kind: 'notify',
    job: 'task',
    key: 'a',
    name: 'approval',
    id: '1',
    wait: hours(27 - delay),
  };
  return {
    actions: [useRetention, submit, notify, pick.jobAction(submit)],
    faults: [],
  };
}

/** The sweeper gets no response to the write that expires a job, however often it sends it. */
export function generateUnconfirmedExpiry(pick: Picker): Workload {
  return {
    actions: [useRetention, { ...pick.submitAction('a', hours(27)), behaviour: 'complete' }],
    faults: Array(4).fill({ kind: 'loseResponse', point: 'expire', start: zero }),
  };
}

/** A worker's claim arrives after its job was deleted. */
export function generateClaimAfterDeletion(pick: Picker): Workload {
  return {
    actions: [useRetention, { ...pick.submitAction('a', hours(27)), behaviour: 'no-result' }],
    faults: [{ kind: 'freeze', target: { at: 'claim', when: 'before' }, thawAt: hours(26.5) }],
  };
}

/** A key gets a new job right after the old one was deleted. Then the sweeper's writes arrive once more. */
export function generateRepeatedDeletion(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', zero), behaviour: 'complete' } as const;
  const again = { ...submit, wait: minutes(30) };
  return {
    actions: [
      useRetention,
      submit,
      pick.submitAction('b', hours(26)),
      again,
      pick.jobAction(submit),
    ],
    faults: repeatCommits(hours(25.9), minutes(pick.oneOf([2, 20]))),
  };
}

/** The sweeper deletes a large input between the upload and the commit of a repeated submission. */
export function generateDeletedInput(pick: Picker): Workload {
  const submit = {
    ...pick.submitAction('a', hours(25.9)),
    behaviour: 'complete',
    isLarge: true,
  } as const;
  return {
    actions: [useRetention, submit, submit, { ...submit, wait: zero }],
    faults: [{ kind: 'slow', point: 'commit', start: hours(25.9), delay: minutes(10) }],
  };
}

/** The topic is down for longer than the retention. The stream may have lost the event too. */
export function generateOverdueEvent(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', minutes(2)), job: 'task', startIn: hours(1) } as const;
  const cancel = { kind: 'cancel', job: 'task', key: 'a', force: false, wait: hours(31) } as const;
  const outage = { kind: 'outage', service: 'events', start: zero, duration: hours(27.5) } as const;
  return {
    actions: [useRetention, submit, cancel],
    faults: pick.boolean(0.5) ? [outage, { kind: 'dropBatch', start: minutes(2) }] : [outage],
  };
}

/** A job is deleted after a day and its key is used again, while a frozen worker or relay still has the old job. */
export function generateReusedKey(pick: Picker): Workload {
  const job = pick.jobName();
  const retention = hours(26);
  const freezePoint = pick.oneOf([
    {
      functionName: `job-${job}`,
      at: pick.oneOf(['claim', 'claim', 'complete', 'commit', 'write']),
    },
    { functionName: 'relay', at: 'publish' },
  ]);
  const submit = { ...pick.submitAction('a', seconds(30)), job };
  const resubmit = () => ({ ...submit, behaviour: pick.oneOf(behaviours), wait: seconds(1) });
  return {
    actions: [
      submit,
      idle(retention),
      { kind: 'expire', job, key: 'a', wait: seconds(1) },
      ...(pick.boolean(0.5) ? [resubmit()] : []),
      pick.jobAction(),
    ],
    faults: [
      {
        kind: 'freeze',
        target: { ...freezePoint, when: pick.oneOf(['before', 'before', 'before', 'after']) },
        thawAt: add(retention, seconds(pick.oneOf([31, 32, 120]))),
      },
    ],
  };
}
