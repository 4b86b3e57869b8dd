import { formatDeployedJobs } from '../aws/deployed-jobs.ts';
import type { NameMap } from '../aws/settings.ts';
import type { FunctionLimits } from '../core/queue-limits.ts';
import { canaryJobName, tables, targets } from '../core/resources.ts';
import { type Duration, seconds } from '../core/time.ts';
import { planBuiltInWorkers, planDoctor, planEngine } from './built-ins.ts';
import {
  allowCalls,
  allowWork,
  findWorkerReach,
  jobRows,
  listCommandTargets,
} from './job-access.ts';
import { planPostgresRelay, wakeUpTargets } from './postgres.ts';
import type { JobDescription, Project, TableDescription, WorkerDescription } from './project.ts';
import {
  allowHandling,
  allowMessageRows,
  buildFunctionLimits,
  containerLimits,
} from './queue-access.ts';
import {
  allowSends,
  allowTable,
  allowUserTable,
  type Statement,
  type Targets,
} from './statements.ts';

/**
 * What a project needs on AWS, as plain data. The construct and `lanekeeper build` are both made from it, so all
 * permissions are derived here. Every deployment also has the bucket and the table `messages`.
 */
export interface Plan {
  /** Without jobs there is no table `jobs`, and no relay, timer, sweeper or canary. */
  readonly jobs: readonly JobDescription[];
  /** The entries of `LANEKEEPER_JOBS`. */
  readonly deployedJobs: NameMap;
  /** The value of `LANEKEEPER_CATALOG`. */
  readonly catalog: Project['catalog'];
  /** The user's tables. */
  readonly tables: readonly TableDescription[];
  readonly postgres: Project['postgres'];
  /** The logical names of the FIFO topics. */
  readonly topics: readonly string[];
  /** The functions and containers that read a queue with a dead-letter queue. */
  readonly workers: readonly PlannedWorker[];
  /** The other functions. The relay reads the stream of the table `jobs`, and the timer the standard queue `wake-ups`. */
  readonly builtIns: { readonly doctor: PlannedFunction } & Partial<
    Readonly<Record<'relay' | 'timer' | 'sweeper' | 'schedules', PlannedFunction>>
  >;
}

export interface PlannedFunction {
  /** The source of its metrics and the target name of its queue, such as `commands-payout`, `queue-orders` or `relay`. */
  readonly id: string;
  /** The absolute path of the file to bundle. */
  readonly entry: string;
  /** The timeout of the Lambda function, or of one attempt in a container. */
  readonly timeout: Duration;
  readonly memorySize: number;
  /**
   * Lambda stops a chain of about 16 invocations that started each other through SQS or SNS (developer guide, "Use
   * Lambda recursive loop detection to prevent infinite loops"). The jobs of a busy group are such a chain.
   */
  readonly allowsRecursion: boolean;
  /** How often a schedule invokes it. @default never */
  readonly interval?: Duration;
  /** The logical names in `LANEKEEPER_TABLES`. */
  readonly tables: readonly string[];
  /** The entries of `LANEKEEPER_TARGETS`. A worker also has `dead-letters` there. */
  readonly targets: Targets;
  /** Whether it gets `LANEKEEPER_JOBS`. @default false */
  readonly needsDeployedJobs?: boolean;
  readonly statements: readonly Statement[];
}

export interface PlannedWorker extends PlannedFunction, Pick<WorkerDescription, 'runOn' | 'fifo'> {
  readonly kind: WorkerDescription['kind'] | 'canary' | 'postgres';
  /** The name of its definition, or the `sharedQueue`. */
  readonly name: string;
  /** The settings of its queue, and the value of `LANEKEEPER_FUNCTION`. */
  readonly limits: FunctionLimits;
  /** The topic to which its queue subscribes, with raw delivery. @default none */
  readonly topic?: string;
  /** How often a schedule sends a message to its queue. @default never */
  readonly wakeUpInterval?: Duration;
  /** Whether its function gets `LANEKEEPER_WORKER`. @default false */
  readonly hasHandWrittenEntry?: boolean;
}

export interface PlanSettings {
  /** Whether the doctor watches metrics and alarms. */
  readonly monitoring: boolean;
  readonly canary: boolean;
  /** Whether a built-in consumer forwards the events to a bus. */
  readonly eventBus: boolean;
  /** The service of each of the `outsideTargets` of `postgres`. @default unknown */
  readonly outsideTargets?: Readonly<Record<string, { readonly kind: 'queue' | 'topic' | 'bus' }>>;
}

/** @throws Failure `setting-invalid` if a function's permissions don't fit into its policy */
export function createPlan(project: Project, settings: PlanSettings): Plan {
  const { jobs, catalog, postgres } = project;
  const hasCanary = settings.canary && jobs.length > 0;
  const workers = [
    ...project.workers.map((worker) => planWorker(worker, project)),
    ...planPostgresRelay(project, settings),
    ...planBuiltInWorkers({ ...settings, canary: hasCanary }),
  ];
  const subscribed = workers.flatMap(({ topic }) => topic ?? []);
  const topics = [...new Set([...(jobs.length > 0 ? [targets.events] : []), ...subscribed])];
  const engine = jobs.length > 0 ? planEngine(project, { ...settings, canary: hasCanary }) : {};
  const doctor = planDoctor({ workers, topics, relay: engine.relay }, settings);
  const deployedJobs = formatDeployedJobs({
    ...(hasCanary && { [canaryJobName]: { retention: undefined, limit: undefined } }),
    ...project.deployedJobs,
  });
  const builtIns = { ...engine, doctor };
  return {
    jobs,
    deployedJobs,
    catalog,
    tables: project.tables,
    postgres,
    topics,
    workers,
    builtIns,
  };
}

/** Names a worker in errors. */
export function formatWorker({ kind, name }: Pick<PlannedWorker, 'kind' | 'name'>): string {
  if (kind === 'postgres') return 'the relay of postgres';
  return kind === 'canary' ? 'the canary' : `${kind} "${name}"`;
}

const formatId = { job: targets.commands, queue: targets.queue, consumer: targets.consumer };

function planWorker(
  worker: WorkerDescription,
  { jobs, entries, handWritten }: Project,
): PlannedWorker {
  const { kind, name, runOn, fifo, memorySize, usedTables } = worker;
  const id = formatId[kind](name);
  const access = kind === 'job' ? findJobAccess(worker, jobs) : findHandlerAccess(worker, jobs);
  const sendsTo = {
    ...access.targets,
    ...(worker.usesPostgres && wakeUpTargets),
  };
  const limits =
    runOn === 'container'
      ? containerLimits
      : buildFunctionLimits(seconds(Math.ceil(worker.timeout / 1_000)));
  return {
    id,
    kind,
    name,
    runOn,
    fifo,
    memorySize,
    limits,
    entry: String(entries[name]),
    hasHandWrittenEntry: handWritten.includes(name),
    timeout: runOn === 'container' ? worker.timeout : limits.timeout,
    allowsRecursion: kind === 'job',
    ...(kind === 'consumer' && { topic: targets.events }),
    tables: [...access.tables, ...Object.keys(usedTables)],
    targets: sendsTo,
    statements: [
      ...allowHandling(id),
      ...Object.entries(usedTables).map(([table, mode]) => allowUserTable(table, mode)),
      // A container has the ARNs of the queues, and looks up their URLs.
      ...allowSends(sendsTo, ['sqs:GetQueueUrl']),
      ...access.statements,
    ],
  };
}

type Access = Pick<PlannedFunction, 'tables' | 'targets' | 'statements'>;

function findJobAccess(worker: WorkerDescription, jobs: Project['jobs']): Access {
  const ownJobs = jobs.filter((job) => job.worker === worker.name);
  const reach = findWorkerReach(ownJobs, selectJobs(jobs, worker.usedJobs), jobs);
  // The worker of a group publishes a job's events before it passes the turn on, so that they keep the group's order.
  const publishes = ownJobs.some(({ group }) => group !== undefined);
  return {
    tables: [tables.jobs, tables.messages],
    targets: {
      ...(publishes && { [targets.events]: { kind: 'topic', name: targets.events } }),
      ...listCommandTargets(reach.written),
    },
    statements: allowWork(reach, jobs, formatWorker(worker)),
  };
}

function findHandlerAccess(worker: WorkerDescription, jobs: Project['jobs']): Access {
  const usedJobs = selectJobs(jobs, worker.usedJobs);
  const { kind, name, fillsGaps } = worker;
  return {
    tables: [tables.messages, ...(usedJobs.length > 0 || fillsGaps ? [tables.jobs] : [])],
    targets: listCommandTargets(usedJobs),
    statements: [
      ...allowMessageRows(kind === 'consumer' ? [name] : []),
      ...allowCalls(usedJobs, formatWorker(worker)),
      ...(fillsGaps ? [allowTable(tables.jobs, ['read'], jobRows)] : []),
    ],
  };
}

/** Counts the functions that get an equal share of the concurrency. The canary needs hardly any. */
export function countSharingFunctions({ workers }: Plan): number {
  return workers.filter(({ kind, runOn }) => kind !== 'canary' && runOn === 'lambda').length;
}

export function selectJobs(jobs: Project['jobs'], names: readonly string[]): Project['jobs'] {
  return jobs.filter(({ name }) => names.includes(name));
}
