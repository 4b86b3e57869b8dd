import { milliseconds, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import type { Action, Picker } from './actions.ts';
import type { Workload } from './workloads.ts';

/** Submitters send their job messages. Their copies or the relay's are lost, or too late for SQS to drop them. */
export function generateEarlySends(pick: Picker): Workload {
  const pickWait = () => pick.oneOf([zero, zero, milliseconds(300), minutes(2)]);
  const submissions = [...'abcd'].map((key) => pick.submitAction(key, pickWait()));
  const delay = pick.oneOf([seconds(1), minutes(6)]);
  const fault = pick.oneOf<PlannedFault>([
    { kind: pick.oneOf(['slow', 'arriveLate']), point: 'publish', start: zero, delay },
    { kind: 'arriveTwice', point: 'publish', start: zero, delay },
    { kind: 'outage', service: 'sqs', start: zero, duration: delay },
    { kind: 'outage', service: 'stream', start: zero, duration: minutes(6) },
    { kind: 'loseResponse', point: pick.oneOf(['publish', 'commit']), start: zero },
    { kind: 'dropBatch', start: zero },
  ]);
  const repeat = pick.oneOf(submissions);
  const actions = [...submissions, repeat, pick.jobAction(repeat), pick.jobAction()];
  return sendEarly({ actions, faults: [fault] });
}

/** Gives all submitters of a workload the right to send. */
export function sendEarly(workload: Workload): Workload {
  const actions = workload.actions.map(
    (action): Action => (action.kind === 'submit' ? { ...action, sendsEarly: true } : action),
  );
  return { ...workload, actions };
}
