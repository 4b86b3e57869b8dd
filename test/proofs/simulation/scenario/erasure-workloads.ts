import { type Duration, hours, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { type Action, idle, type Picker, repeatCommits } from './actions.ts';
import { discardedKey, temporaryKey } from './erasing.ts';
import type { Workload } from './workloads.ts';

/** Gives each job of a workload that has a file several, and lets code erase in place of the operator. */
export function useFilesAndErase(workload: Workload): Workload {
  const actions = workload.actions.map((action): Action => {
    if (action.kind === 'submit') return { ...action, hasSeveralFiles: true };
    return action.kind === 'erase' ? { ...action, kind: 'erase-from-code' } : action;
  });
  return { ...workload, actions };
}

/**
 * Two jobs have several files. A consumer erases one, perhaps before its event is marked as published. The other is
 * erased after its first sweep, and then again. A third job is swept after it has failed with the files of a step. The
 * run lasts until the erased files are gone.
 */
export function generateErasedFiles(pick: Picker): Workload {
  const submit = (key: string, wait: Duration): Action => ({
    ...pick.submitAction(key, wait),
    job: 'ordered',
    behaviour: pick.oneOf(['album', 'album', 'complete', 'steps']),
    hasSeveralFiles: true,
    isLarge: pick.boolean(0.3),
  });
  const common = { job: 'ordered', key: 'a', wait: minutes(1) } as const;
  const failed = { job: 'task', key: 'b', wait: zero } as const;
  const faults = pick.oneOf<readonly PlannedFault[]>([
    [delayReconciledUpdate(pick)],
    [delayReconciledUpdate(pick)],
    [{ kind: 'crash', target: { functionName: 'archiver', at: 'commit', when: 'after' } }],
    [{ kind: 'loseResponse', point: 'commit', start: hours(1.5) }],
    repeatCommits(hours(1.5), minutes(pick.oneOf([1, 90]))),
  ]);
  return {
    actions: [
      ...(pick.boolean(0.3) ? [{ kind: 'use-retention', wait: zero } as const] : []),
      { kind: 'submit', ...failed, group: 'A', behaviour: 'album-after-bug' },
      submit(temporaryKey, zero),
      submit('a', hours(1.5)),
      { kind: 'read', ...common },
      { kind: 'erase-from-code', ...common },
      pick.oneOf<Action>([{ kind: 'erase', ...common }, eraseByJob('a'), pick.jobAction(common)]),
      { kind: pick.oneOf(['retry', 'erase-from-code']), ...failed },
      idle(hours(26)),
    ],
    faults,
  };
}

/** A caller tries to erase a child while its parent runs. Later a consumer, a job or the caller erases both. */
export function generateErasedFamily(pick: Picker): Workload {
  const key = pick.oneOf([temporaryKey, 'a']);
  const parent = { job: 'ordered', key } as const;
  const erase = (wait: Duration): Action => ({ kind: 'erase-from-code', ...parent, wait });
  const cancel = { kind: 'cancel', ...parent, force: true, wait: seconds(5) } as const;
  return {
    actions: [
      {
        ...pick.submitAction(key, seconds(20)),
        ...parent,
        behaviour: 'children',
        isLarge: pick.boolean(0.5),
      },
      erase(seconds(pick.oneOf([1, 60]))),
      pick.boolean(0.3) ? cancel : pick.jobAction(parent),
      idle(minutes(pick.oneOf([0, 10, 10]))),
      pick.boolean(0.7) ? eraseByJob(key) : erase(zero),
      { kind: 'retry', job: 'child', key: `ordered-${key}-2`, wait: zero },
    ],
    faults: pick.boolean(0.5) ? [delayReconciledUpdate(pick)] : [],
  };
}

/**
 * A consumer erases a failed job by its event, but is slow. An operator retries the job meanwhile, so the erasure may
 * find it running, succeeded or failed again. A job that keeps a notification is cancelled before it is erased.
 */
export function generateErasureByEvent(pick: Picker): Workload {
  const job = { job: 'ordered', key: discardedKey } as const;
  const target = { functionName: 'archiver', at: 'commit', when: 'before' } as const;
  const behaviour = pick.oneOf([
    'album-after-bug',
    'album-after-bug',
    'fail',
    'approval-after-bug',
  ]);
  const retry = (): Action => ({ kind: 'retry', ...job, wait: seconds(pick.oneOf([1, 20, 120])) });
  return {
    actions: [
      { kind: 'submit', ...job, group: 'A', behaviour, wait: zero },
      { kind: 'notify', ...job, name: 'approval', id: '1', wait: seconds(pick.oneOf([1, 20, 60])) },
      ...Array.from({ length: pick.oneOf([0, 1, 2, 2]) }, retry),
    ],
    faults: [
      pick.oneOf<PlannedFault>([
        { kind: 'crash', target },
        { kind: 'freeze', target, thawAt: minutes(pick.oneOf([1, 3])) },
      ]),
    ],
  };
}

/** Submits a job that erases the job `ordered` with this key. */
export function eraseByJob(key: string): Action {
  return { kind: 'submit', job: 'task', key, group: 'A', behaviour: 'erases', wait: minutes(1) };
}

/** A function freezes after it has sent a job message or an event, so that it can't mark an event as published. */
function delayReconciledUpdate(pick: Picker): PlannedFault {
  const target = { functionName: 'job-ordered', at: 'publish', when: 'after' } as const;
  return { kind: 'freeze', target, thawAt: minutes(pick.oneOf([2, 10])) };
}
