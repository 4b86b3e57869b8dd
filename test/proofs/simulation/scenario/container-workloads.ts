import { hours, milliseconds, minutes, seconds, zero } from '../../../../lib/core/time.ts';
import type { PlannedFault } from '../../../../lib/local/simulation/planned-fault.ts';
import { type Action, idle, type Picker, repeatCommits } from './actions.ts';
import type { Workload } from './workloads.ts';

const useContainers: Action = { kind: 'use-containers', wait: zero };

/** Most attempts outlast their first lease, but none its timeout. */
const jobDelay = { probability: 1, maxMs: minutes(12) };

/** Runs any workload in containers. They repeat requests every 5 seconds, which is too costly in an outage of hours. */
export function moveToContainers(workload: Workload): Workload {
  const isCostly = workload.faults?.some(
    (fault) =>
      fault.kind === 'outage' &&
      ['sqs', 'dynamodb'].includes(fault.service) &&
      fault.duration > hours(1),
  );
  return isCostly ? workload : { ...workload, actions: [useContainers, ...workload.actions] };
}

/** Long jobs and a long message run while DynamoDB, SQS or both are down. */
export function generateLongJobsInOutage(pick: Picker): Workload {
  const services = pick.oneOf([
    ['dynamodb'],
    ['dynamodb'],
    ['sqs'],
    ['sqs', 'dynamodb'],
    ['dynamodb', 'sqs'],
  ]);
  const faults = services.map(
    (service): PlannedFault => ({
      kind: 'outage',
      service,
      start: seconds(pick.oneOf([10, 70, 130])),
      duration: minutes(pick.oneOf([10, 30])),
    }),
  );
  const send = pick.sendAction(zero);
  const longMessage = { ...send, body: { ...send.body, durationMs: minutes(4) } };
  return { actions: [...submitJobs(pick), longMessage, send], faults, jobDelay };
}

/** DynamoDB is down for longer than a lease. It returns just before the timer runs, and so before the next renewal. */
export function generateExpiredLeases(pick: Picker): Workload {
  const duration = minutes(pick.oneOf([3, 4]));
  return {
    actions: submitJobs(pick),
    faults: [{ kind: 'outage', service: 'dynamodb', start: seconds(59.9), duration }],
    jobDelay,
  };
}

/** Operators and other workers act on long jobs, whose renewals arrive late and twice. */
export function generateLateRenewals(pick: Picker): Workload {
  const job = { job: 'task', key: 'a' } as const;
  const start = seconds(30);
  return {
    actions: [
      ...submitJobs(pick),
      idle(seconds(pick.oneOf([55, 200]))),
      { kind: pick.oneOf(['claim', 'force-retry']), ...job, wait: minutes(1) },
      pick.jobAction(job),
    ],
    faults: [
      {
        kind: pick.oneOf(['arriveLate', 'loseResponse']),
        point: 'commit',
        start,
        delay: seconds(20),
      },
      ...repeatCommits(start, seconds(pick.oneOf([1, 70, 400]))),
    ],
    jobDelay,
  };
}

/** Another worker tries to claim a long job after its first lease. Then the job is retried by force and claimed in earnest. */
export function generateContestedLease(pick: Picker): Workload {
  const job = { job: 'task', key: 'a' } as const;
  return {
    actions: [
      ...submitJobs(pick),
      idle(seconds(200)),
      { kind: 'claim', ...job, wait: seconds(pick.oneOf([1, 30])) },
      { kind: 'force-retry', ...job, wait: seconds(1) },
      { kind: 'claim', ...job, wait: minutes(2) },
    ],
    jobDelay,
  };
}

/** A container freezes in a job with steps, and thaws around the end of its lease or after its crash was written. */
export function generateFrozenContainer(pick: Picker): Workload {
  const thawAt = seconds(pick.oneOf([175, 183, 200, 200, 300, 300]));
  const target = {
    functionName: 'job-task',
    at: 'commit',
    when: 'after',
    nth: pick.oneOf([1, 2, 2, 3, 4]),
  } as const;
  return {
    actions: [
      useContainers,
      { ...pick.submitAction('a', minutes(1)), job: 'task', behaviour: 'steps' },
    ],
    faults: [
      { kind: 'freeze', target, thawAt },
      // The job's code gets time to act before the response to its renewal.
      {
        kind: 'slow',
        point: 'commit',
        start: milliseconds(thawAt - 1),
        delay: seconds(pick.oneOf([2, 20])),
      },
      { kind: 'slow', point: 'handle', start: minutes(2), delay: minutes(5) },
    ],
  };
}

/** One container after another is shut down while it has work. */
export function generateDeployments(pick: Picker): Workload {
  const messages = Array.from({ length: 6 }, () => pick.sendAction(zero));
  const target = {
    at: pick.oneOf(['claim', 'handle', 'commit']),
    when: 'before',
    times: pick.oneOf([1, 3, 6]),
  } as const;
  return {
    actions: [...submitJobs(pick), ...messages, pick.jobAction()],
    faults: [{ kind: 'shutdown', target }],
    jobDelay,
  };
}

function submitJobs(pick: Picker): readonly Action[] {
  return [
    useContainers,
    { ...pick.submitAction('a', zero), job: 'task' },
    pick.submitAction('b', zero),
  ];
}
