import {
  type Duration,
  hours,
  milliseconds,
  minutes,
  seconds,
  zero,
} from '../../../../lib/core/time.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { type Action, idle, type Picker, repeatCommits } from './actions.ts';
import type { JobName } from './jobs.ts';
import type { Workload } from './workloads.ts';

const noJobDelay = { probability: 0, maxMs: 0 };

/** More jobs arrive than their limit admits, while operators act on them and writes to their semaphore go wrong. */
export function generateLimitedJobs(pick: Picker): Workload {
  const submissions = [...'abcdefgh'].map((key) => ({
    ...pick.submitAction(key, pick.oneOf([zero, zero, zero, milliseconds(300), seconds(10)])),
    ...(pick.boolean(0.7) && {
      behaviour: pick.oneOf(['no-result', 'complete', 'throw', 'long', 'with-writes']),
    }),
    job: pick.oneOf(['limited', 'limited', 'child']),
    group: pick.oneOf(['A', 'B', key, key]),
  }));
  const others = Array.from({ length: 4 }, () => pick.jobAction(pick.oneOf(submissions)));
  const actions: Action[] = [{ kind: 'fix-bug', wait: zero }, ...submissions, ...others];
  return { actions, faults: pickFaults(pick, 'limited') };
}

/** A job that waits for its start time is cancelled, and two new jobs get the slots and compete for the next one. */
export function generateCancelUnderRate(pick: Picker): Workload {
  const job = 'limited';
  const submit = (key: string, wait: Duration) =>
    ({ ...pick.submitAction(key, wait), job, behaviour: 'no-result', group: key }) as const;
  const actions: Action[] = [
    submit('a', milliseconds(600)),
    submit('b', milliseconds(600)),
    { kind: 'cancel', job, key: 'a', force: true, wait: zero },
    { kind: 'cancel', job, key: 'b', force: false, wait: milliseconds(pick.oneOf([0, 500])) },
    submit('c', zero),
    submit('d', zero),
  ];
  return { actions, faults: pickFaults(pick, job) };
}

/** Jobs under a rate run for longer than the time between their starts. */
export function generateSlowJobsUnderRate(pick: Picker): Workload {
  return {
    actions: [...'abc'].map((key) => ({ ...pick.submitAction(key, zero), job: 'child' })),
    jobDelay: { probability: 1, maxMs: seconds(40) },
  };
}

/** Workers crash around the claims of jobs under a rate, while more jobs wait and an operator acts on one. */
export function generateCrashUnderRate(pick: Picker): Workload {
  const submissions = [...'abcde'].map(
    (key) => ({ ...pick.submitAction(key, zero), job: 'limited', group: key }) as const,
  );
  const target = {
    functionName: 'job-limited',
    at: 'claim',
    when: pick.oneOf(['before', 'after', 'after']),
    times: pick.oneOf([1, 2, 6]),
  } as const;
  return {
    actions: [...submissions, idle(minutes(1)), pick.jobAction(pick.oneOf(submissions))],
    faults: [{ kind: 'crash', target }],
  };
}

/** Three kinds of jobs share one group. Some are submitted in a list, and operators act on them. */
export function generateSharedGroup(pick: Picker): Workload {
  const submissions = [...'abcde'].map((key) => ({
    ...pick.submitAction(key, pick.oneOf([zero, milliseconds(1), milliseconds(300), seconds(5)])),
    job: pick.oneOf(['ordered', 'other', 'limited']),
    group: 'A',
  }));
  const others = Array.from({ length: 3 }, () => pick.jobAction(pick.oneOf(submissions)));
  const actions: Action[] = [...submissions, ...others];
  actions.splice(pick.oneOf([0, 2]), 0, submitList('x', seconds(1)));
  return { actions, faults: pickFaults(pick, 'ordered') };
}

function submitList(key: string, wait: Action['wait']): Action {
  return { kind: 'submit-many', job: 'ordered', key, group: 'A', count: 4, wait };
}

/** A job fails and blocks its group, until an operator retries or cancels it. */
export function generateBlockedGroup(pick: Picker): Workload {
  const submit = (key: string, wait = seconds(1)) =>
    ({ ...pick.submitAction(key, wait), job: 'held', group: 'A' }) as const;
  const failed = { job: 'held', key: 'a', wait: minutes(pick.oneOf([1, 70])) } as const;
  const retry = { ...failed, kind: 'retry' } as const;
  return {
    actions: [
      { ...submit('a'), behaviour: pick.oneOf(['fail', 'with-writes']) },
      submit('b'),
      submit('c', failed.wait),
      ...(pick.boolean(0.5) ? [{ kind: 'fix-bug', wait: zero } as const] : []),
      pick.oneOf<Action>([retry, retry, { ...failed, kind: 'cancel', force: false }]),
      pick.jobAction(failed),
    ],
    faults: pickFaults(pick, 'held'),
  };
}

/** The rows of submissions and slot assignments become visible one by one, while the jobs before them end. */
export function generateSplitTransactions(pick: Picker): Workload {
  const point = pick.oneOf(['submit', 'submit', 'assign', 'commit']);
  const delay = pick.oneOf([milliseconds(400), seconds(3), seconds(3)]);
  const submit = (key: string): Action => ({
    ...pick.submitAction(key, pick.oneOf([zero, milliseconds(300), seconds(2)])),
    job: pick.oneOf(['ordered', 'limited']),
    group: 'A',
    behaviour: pick.oneOf(['no-result', 'no-result', 'submits']),
  });
  return {
    actions: [idle(zero), submitList('x', seconds(pick.oneOf([0, 20]))), ...[...'abc'].map(submit)],
    faults: Array(pick.oneOf([2, 8])).fill({ kind: 'splitTransaction', point, start: zero, delay }),
    jobDelay: noJobDelay,
  };
}

/** Two jobs are submitted together, and the second may become visible long before the first. */
export function generateSplitLists(pick: Picker): Workload {
  const delay = milliseconds(pick.oneOf([900, 1_200]));
  const submit = (group: string): Action => ({
    kind: 'submit-many',
    job: 'ordered',
    key: group,
    group,
    count: 2,
    wait: seconds(3),
  });
  return {
    actions: [idle(zero), ...[...'ABCDEF'].map(submit)],
    faults: Array(6).fill({ kind: 'splitTransaction', point: 'submit', start: zero, delay }),
    jobDelay: noJobDelay,
  };
}

/** A job joins its group just before the previous one frees the group lock, for which it had found nobody waiting. */
export function generateCloseJoin(pick: Picker): Workload {
  const fields = { job: 'ordered', group: 'A', behaviour: 'no-result', sendsEarly: true } as const;
  // The worker claims, reports progress and completes. Its fourth commit frees the group lock.
  const target = {
    functionName: 'job-ordered',
    at: 'commit',
    when: 'before',
    nth: 4,
  } as const;
  return {
    actions: [...'ab'].map((key) => ({ ...pick.submitAction(key, milliseconds(10)), ...fields })),
    faults: [{ kind: 'freeze', target, thawAt: milliseconds(pick.oneOf([100, 1_000])) }],
    jobDelay: noJobDelay,
  };
}

/** Groups, limits and children have only the timer, whose index may lag as well. */
export function generateDeadStream(pick: Picker): Workload {
  const submissions = [...'abcd'].map((key) => ({
    ...pick.submitAction(key, pick.oneOf([zero, seconds(1), minutes(2)])),
    job: pick.oneOf(['task', 'ordered', 'other', 'limited', 'held']),
    ...(pick.boolean(0.3) && { behaviour: pick.oneOf(['children', 'submits']) }),
  }));
  const lag = {
    kind: 'outage',
    service: 'index',
    start: seconds(1),
    duration: minutes(8),
  } as const;
  return {
    actions: [submitList('x', seconds(1)), ...submissions, pick.jobAction(pick.oneOf(submissions))],
    faults: [
      { kind: 'outage', service: 'stream', start: zero, duration: hours(3) },
      ...(pick.boolean(0.3) ? [lag] : []),
    ],
  };
}

/** A parent starts children and waits for them, while an operator acts on it or on one of them. */
export function generateFamily(pick: Picker): Workload {
  const parent = {
    ...pick.submitAction('a', pick.oneOf([milliseconds(300), seconds(5), seconds(20), minutes(5)])),
    job: pick.oneOf(['task', 'ordered', 'limited']),
    behaviour: pick.oneOf(['children', 'children', 'children', 'many-children']),
  };
  const child = { job: 'child', key: `${parent.job}-a-${pick.oneOf([0, 1, 2])}` } as const;
  const cancel = { kind: 'cancel', job: parent.job, key: 'a', force: true, wait: zero } as const;
  return {
    actions: [
      parent,
      pick.oneOf<Action>([cancel, pick.jobAction(parent), { ...cancel, ...child }]),
      { kind: 'force-retry', ...child, wait: minutes(1) },
      pick.jobAction(parent),
    ],
    faults: pickFaults(pick, parent.job),
  };
}

function pickFaults(pick: Picker, job: JobName): readonly PlannedFault[] {
  const target = {
    functionName: pick.oneOf([`job-${job}`, `job-${job}`, 'relay', 'wake-ups']),
    at: 'commit',
    when: pick.oneOf(['before', 'after']),
    nth: pick.oneOf([1, 1, 5, 9, 13]) + pick.oneOf([0, 1, 2, 3]),
  } as const;
  const start = pick.oneOf([zero, milliseconds(200), seconds(10), seconds(60)]);
  return pick.oneOf<readonly PlannedFault[]>([
    [{ kind: 'crash', target }],
    [{ kind: 'freeze', target, thawAt: seconds(pick.oneOf([20, 70, 400])) }],
    Array(10).fill({ kind: 'loseResponse', point: 'commit', start }),
    Array(6).fill({ kind: 'splitTransaction', point: 'commit', start, delay: seconds(2) }),
    repeatCommits(start, seconds(pick.oneOf([1, 40, 400]))),
  ]);
}
