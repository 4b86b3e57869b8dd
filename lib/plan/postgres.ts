// The part of a plan for a config with `postgres`: the relay, and the right to wake it.

import { durations, postgresRelayLimits, tables, targets } from '../core/resources.ts';
import { add } from '../core/time.ts';
import { allowAllSubmissions, listCommandTargets } from './job-access.ts';
import type { PlannedWorker, PlanSettings } from './plan.ts';
import type { PostgresDescription, Project } from './project.ts';
import { allowHandling, buildFunctionLimits, containerLimits } from './queue-access.ts';
import { allowSends, type Statement, type Targets } from './statements.ts';

/** What a producer sends to: the queue that wakes the relay. */
export const wakeUpTargets: Targets = {
  [targets.postgres]: { kind: 'queue', name: targets.postgres },
};

export function planPostgresRelay(project: Project, settings: PlanSettings): PlannedWorker[] {
  const { postgres, jobs, entries } = project;
  if (postgres === undefined) return [];
  const { interval, runOn } = postgres;
  const { timeout, visibility } = postgresRelayLimits;
  const id = targets.postgres;
  const sendsTo = {
    ...wakeUpTargets,
    ...listOutboxTargets(postgres),
    ...listCommandTargets(jobs),
  };
  const limits =
    runOn === 'container' ? containerLimits : { ...buildFunctionLimits(timeout), visibility };
  const relay: PlannedWorker = {
    id,
    kind: 'postgres',
    name: id,
    entry: String(entries[id]),
    runOn,
    fifo: true,
    timeout,
    memorySize: 256,
    // By the time a wake-up is this old, the schedule has sent a newer one.
    limits: { ...limits, retention: add(interval, durations.wakeUpRetention) },
    allowsRecursion: true,
    wakeUpInterval: interval,
    tables: jobs.length > 0 ? [tables.jobs] : [],
    targets: sendsTo,
    needsDeployedJobs: jobs.length > 0,
    statements: [
      ...allowHandling(id),
      ...allowSends(sendsTo, ['sqs:GetQueueUrl']),
      ...postgres.outsideTargets.map((name) => allowOutsideSends(name, settings)),
      ...(jobs.length > 0 ? allowAllSubmissions() : []),
    ],
  };
  return [relay];
}

function listOutboxTargets({ queueTargets, outsideTargets }: PostgresDescription): Targets {
  return Object.fromEntries([
    ...queueTargets.map((name) => [
      targets.outbox(name),
      { kind: 'queue', name: targets.queue(name) },
    ]),
    ...outsideTargets.map((name) => [targets.outbox(name), { kind: 'outside', name }]),
  ]);
}

const sendActions = {
  queue: ['sqs:SendMessage', 'sqs:GetQueueUrl'],
  topic: ['sns:Publish'],
  bus: ['events:PutEvents'],
} as const;

/** `lanekeeper build` doesn't know a target's service, so it allows all three. Only one of them matches the ARN. */
function allowOutsideSends(name: string, { outsideTargets }: PlanSettings): Statement {
  const kind = outsideTargets?.[name]?.kind;
  const actions = kind ? sendActions[kind] : Object.values(sendActions).flat();
  return { actions, resources: [{ kind: 'outside', name }] };
}
