import { hours, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { Action, Picker } from './actions.ts';
import type { Workload } from './workloads.ts';

/** One target refuses messages for up to hours, beside healthy ones. More arrive for it before it has caught up. */
export function generateBrokenTarget(pick: Picker): Workload {
  const job = pick.oneOf(['task', 'ordered', 'ordered']);
  const service = pick.oneOf(['events', `job-${job}`]);
  const duration = pick.oneOf([minutes(20), hours(1), hours(3)]);
  const submit = (key: string, wait = zero) => ({ ...pick.submitAction(key, wait), job });
  const start = minutes(1);
  const actions: Action[] = [
    { kind: 'idle', wait: minutes(2) },
    { ...submit('a'), behaviour: 'fail' },
    submit('b', seconds(20)),
    ...['c', 'd', 'f'].map(
      (key): Action => ({ ...submit(key), job: job === 'task' ? 'other' : 'task' }),
    ),
    { kind: 'idle', wait: duration },
    { kind: 'retry', job, key: 'a', wait: seconds(pick.oneOf([1, 159, 160])) },
    submit('e'),
    pick.jobAction(),
  ];
  return { actions, faults: [{ kind: 'outage', service, start, duration }] };
}

/** The stream loses the change that queues a job. When the timer finds the job, the target of its message is broken. */
export function generateLossAtBrokenTarget(pick: Picker): Workload {
  const submit = pick.submitAction('a', minutes(2));
  return {
    actions: [submit, { ...submit, key: 'b' }],
    faults: [
      { kind: 'dropBatch', start: zero },
      { kind: 'outage', service: `job-${submit.job}`, start: minutes(1), duration: hours(1) },
    ],
  };
}
