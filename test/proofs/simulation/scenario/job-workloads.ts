import { hours, milliseconds, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { FaultTarget } from '../../../../lib/local/faults/faults.ts';
import { type Action, idle, type JobReference, type Picker } from './actions.ts';
import type { Workload } from './workloads.ts';

/** A worker freezes, loses its job, and thaws while the next worker is running that job. */
export function generateZombieWorker(pick: Picker): Workload {
  const job = pick.jobName();
  const intervention = pick.oneOf(['force-retry', 'cancel', 'claim', undefined]);
  const actions = [
    { ...pick.submitAction('a', pick.oneOf([seconds(1), seconds(5)])), job },
    ...(intervention ? [pickIntervention(pick, intervention, { job, key: 'a' })] : []),
    pick.jobAction(),
  ];
  const target: FaultTarget = {
    functionName: `job-${job}`,
    at: pick.oneOf(['complete', 'complete', 'wait', 'commit', 'write', 'handle']),
    when: pick.oneOf(['before', 'before', 'before', 'after']),
    nth: pick.oneOf([1, 1, 1, 2]),
  };
  return {
    actions,
    faults: [
      { kind: 'freeze', target, thawAt: seconds(pick.oneOf([3, 10, 20, 185, 245, 480])) },
      { kind: 'slow', point: 'handle', start: seconds(1), delay: seconds(pick.oneOf([5, 30])) },
    ],
  };
}

/** A completion arrives in the middle of its job's next attempt, which begins when the timer finds the crash after 3 or 4 minutes. */
export function generateStaleCompletion(pick: Picker): Workload {
  return {
    actions: [
      { ...pick.submitAction('a'), behaviour: pick.oneOf(['complete', 'no-result', 'fail']) },
    ],
    faults: [
      {
        kind: 'freeze',
        target: { at: 'complete', when: 'before' },
        thawAt: seconds(pick.oneOf([200, 260])),
      },
      { kind: 'slow', point: 'handle', start: minutes(2), delay: seconds(40) },
    ],
  };
}

function pickIntervention(
  pick: Picker,
  kind: 'force-retry' | 'cancel' | 'claim',
  { job, key }: JobReference,
): Action {
  const wait = pick.oneOf([zero, seconds(1), minutes(2)]);
  if (kind === 'cancel') return { kind, job, key, force: pick.boolean(0.7), wait };
  return { kind, job, key, wait };
}

/** Other workers keep trying to claim jobs that are still running. None of them may succeed. */
export function generateEarlyClaims(pick: Picker): Workload {
  const jobs = ['a', 'b', 'c'].map((key) => ({ job: pick.jobName(), key }));
  const claims = jobs.map(({ job, key }): Action => ({ kind: 'claim', job, key, wait: zero }));
  return {
    actions: [
      ...jobs.map(({ job, key }) => ({
        ...pick.submitAction(key, zero),
        job,
        group: key,
        behaviour: 'long' as const,
      })),
      ...[12, 15, 15].flatMap((pause) => [idle(seconds(pause)), ...claims]),
      idle(minutes(2)),
    ],
  };
}

/** An operator ends the wait of a job, while another job stands behind it. */
export function generateEndedWait(pick: Picker): Workload {
  const first = { ...pick.submitAction('a', zero), behaviour: 'retry-later' } as const;
  const second = { ...first, key: 'b', wait: seconds(pick.oneOf([1, 10, 10, 20, 30])) };
  const intervention = pickIntervention(
    pick,
    pick.oneOf(['force-retry', 'force-retry', 'cancel']),
    first,
  );
  return { actions: [first, second, intervention, intervention] };
}

/** A service goes down while the workers are busy. */
export function generateOutage(pick: Picker): Workload {
  const burst = Array.from({ length: 4 }, (_, index) =>
    pick.boolean(0.7) ? pick.submitAction(`burst-${index}`, zero) : pick.sendAction(zero),
  );
  return {
    actions: [...burst, pick.jobAction()],
    faults: [
      { kind: 'slow', point: 'handle', start: zero, delay: seconds(2) },
      {
        kind: 'outage',
        service: pick.oneOf(['dynamodb', 'dynamodb', 's3', 'sqs', 'lambda']),
        start: pick.oneOf([zero, milliseconds(260), seconds(1)]),
        // The longest outage is rare, because it is costly to simulate.
        duration: pick.boolean(0.06)
          ? hours(23)
          : pick.oneOf([seconds(5), minutes(3), minutes(20)]),
      },
    ],
  };
}

/** S3 is down when a job uploads its result or the value of a step. */
export function generateFailedUpload(pick: Picker): Workload {
  return {
    actions: [{ ...pick.submitAction('a'), behaviour: pick.oneOf(['complete', 'steps']) }],
    faults: [{ kind: 'outage', service: 's3', start: zero, duration: minutes(2) }],
  };
}

/** The response to a claim or a completion is lost. The worker must recognize its own write when it retries. */
export function generateLostResponse(pick: Picker): Workload {
  const actions = [pick.submitAction('a', seconds(30)), pick.jobAction()];
  const point = pick.oneOf(['claim', 'claim', 'claim', 'complete']);
  return { actions, faults: [{ kind: 'loseResponse', point, start: zero }] };
}

/** A claim succeeds, but the responses to all of its sends are lost. */
export function generateUnconfirmedClaim(pick: Picker): Workload {
  return {
    actions: [pick.submitAction('a', seconds(30)), pick.jobAction()],
    faults: Array(4).fill({ kind: 'loseResponse', point: 'claim', start: zero }),
  };
}

/** A second attempt freezes just before it completes. The sweeper runs in the meantime, but no other worker runs. */
export function generateLateCompletion(pick: Picker): Workload {
  const job = pick.jobName();
  const target: FaultTarget = { functionName: `job-${job}`, at: 'complete', when: 'before' };
  return {
    actions: [{ ...pick.submitAction('a', minutes(1)), job, behaviour: 'retry-later' }],
    faults: [
      { kind: 'freeze', target, thawAt: minutes(pick.oneOf([62, 70])) },
      { kind: 'outage', service: 'lambda', start: seconds(40), duration: hours(2) },
    ],
  };
}

/** One worker after another crashes while it runs the job. */
export function generateCrashLoop(pick: Picker): Workload {
  const job = pick.jobName();
  const target: FaultTarget = {
    functionName: `job-${job}`,
    at: pick.oneOf(['handle', 'complete', 'write']),
    when: 'before',
    times: pick.oneOf([2, 4, 20, 20, 20]),
  };
  return {
    actions: [
      { ...pick.submitAction('a', minutes(2)), job },
      pick.boolean(0.3)
        ? { kind: 'cancel', job, key: 'a', force: false, wait: zero }
        : pick.jobAction(),
      pick.jobAction(),
    ],
    faults: [
      { kind: 'crash', target },
      { kind: 'loseResponse', point: 'complete', start: pick.oneOf([seconds(1), hours(1)]) },
    ],
  };
}

/** An operator requests to cancel two running jobs, and forces a retry of one before its worker has noticed. */
export function generateCancelRequest(pick: Picker): Workload {
  const slowStart = { kind: 'slow', point: 'handle', start: zero, delay: seconds(20) } as const;
  const actions = (['task', 'other'] as const).flatMap((job): Action[] => [
    {
      ...pick.submitAction('a', seconds(5)),
      job,
      behaviour: pick.oneOf(['fail', 'throw', 'complete']),
    },
    { kind: 'cancel', job, key: 'a', force: false, wait: seconds(1) },
  ]);
  return {
    actions: [...actions, { kind: 'force-retry', job: 'other', key: 'a', wait: zero }],
    faults: [slowStart, slowStart],
  };
}

/** An operator cancels a job in its retry delay so slowly that the job is woken in the meantime. */
export function generateSlowCancel(pick: Picker): Workload {
  const submit = { ...pick.submitAction('a', seconds(20)), behaviour: 'retry-later' } as const;
  return {
    actions: [submit, pickIntervention(pick, 'cancel', submit)],
    faults: [
      { kind: 'slow', point: 'complete', start: seconds(19), delay: minutes(1) },
      { kind: 'outage', service: 'lambda', start: seconds(19), duration: minutes(3) },
    ],
  };
}
