// A plan in the form that other tools than CDK read. docs/reference/manifest.md describes it for users.

import { settingFailure } from '../core/failure.ts';
import {
  canaryJobName,
  containerMapping,
  durations,
  jobIndexes,
  relayStreamFilter,
  tables,
  targets,
  environmentVariables as variables,
} from '../core/resources.ts';
import { minutes } from '../core/time.ts';
import { type KeyAttribute, type ResolvedTable, resolveTable } from '../ports/table.ts';
import { allowAllCalls, listCommandTargets } from './job-access.ts';
import { formatAddresses, formatStatement, formatTableNames, refer } from './placeholders.ts';
import type { Plan, PlannedFunction, PlannedWorker } from './plan.ts';
import { shareConcurrency } from './queue-access.ts';
import { allowSends } from './statements.ts';

/** @throws Failure `setting-invalid` for a table whose name can't be part of a placeholder */
export function createManifest(plan: Plan) {
  const onLambda = plan.workers.filter(({ runOn }) => runOn === 'lambda');
  const containers = plan.workers.filter(({ runOn }) => runOn === 'container');
  return {
    tables: describeTables(plan),
    topics: plan.topics,
    queues: describeQueues(plan),
    functions: {
      ...byId(onLambda, (worker) => describeWorker(worker, plan)),
      ...byId(Object.values(plan.builtIns), (builtIn) => describeBuiltIn(builtIn, plan)),
    },
    containers: byId(containers, (worker) => describeContainer(worker, plan)),
    callers: describeCallers(plan),
    commandLine: describeCommandLine(plan),
  };
}

export type Manifest = ReturnType<typeof createManifest>;

function byId<Item extends PlannedFunction, Value>(
  items: readonly Item[],
  describe: (item: Item) => Value,
): Record<string, Value> {
  return Object.fromEntries(items.map((item) => [item.id, describe(item)]));
}

function describeTables(plan: Plan) {
  const builtIn = plan.jobs.length > 0 ? [tables.jobs, tables.messages] : [tables.messages];
  const all = [...builtIn.map(resolveTable), ...plan.tables];
  return Object.fromEntries(all.map((table) => [table.name, describeTable(table)]));
}

function describeTable({ name, partitionKey, sortKey, timeToLiveAttribute }: ResolvedTable) {
  if (!/^[A-Za-z][\w-]*$/.test(name))
    throw settingFailure(
      `the manifest can't refer to the table "${name}". Give it a name that starts with a letter, and has only letters, digits, dashes and underscores`,
    );
  const indexes = (name === tables.jobs ? jobIndexes : []).map((index) => ({
    name: index.index,
    partitionKey: { name: index.key.pk, type: 'S' },
    sortKey: { name: index.key.sk, type: index.sortKeyType },
    projects: index.projects,
  }));
  return {
    partitionKey: describeKey(partitionKey),
    sortKey: sortKey ? describeKey(sortKey) : null,
    timeToLiveAttribute,
    streamViewType: name === tables.jobs ? 'NEW_IMAGE' : null,
    indexes,
  };
}

function describeKey({ name, type }: KeyAttribute) {
  return { name, type: { string: 'S', number: 'N', binary: 'B' }[type] };
}

function describeQueues({ workers, builtIns }: Plan) {
  const queues = byId(workers, ({ fifo, limits, topic }) => ({
    fifo,
    visibilitySeconds: toSeconds(limits.visibility),
    retentionSeconds: toSeconds(limits.retention),
    maxReceiveCount: limits.maxReceiveCount as number | null,
    topic: topic ?? null,
  }));
  // The queue of wake-ups needs no dead-letter queue, because the timer also finds each job in the table.
  if (builtIns.timer)
    queues[targets.wakeUps] = {
      fifo: false,
      visibilitySeconds: toSeconds(builtIns.timer.timeout),
      retentionSeconds: toSeconds(durations.wakeUpRetention),
      maxReceiveCount: null,
      topic: null,
    };
  return queues;
}

function describeWorker(worker: PlannedWorker, plan: Plan) {
  const sharingConcurrency = plan.workers.filter(
    ({ kind, runOn }) => kind !== 'canary' && runOn === 'lambda',
  );
  const concurrency = shareConcurrency(worker.kind === 'canary' ? 1 : sharingConcurrency.length);
  return {
    ...describeFunction(worker, buildWorkerEnvironment(worker, plan)),
    mapping: {
      ...describeQueueMapping(worker.id, worker.limits.batchSize, concurrency),
      functionResponseTypes: ['ReportBatchItemFailures'],
    },
  };
}

function describeQueueMapping(queue: string, batchSize: number, maximumConcurrency: number) {
  return { eventSourceArn: refer('queues', queue, 'arn'), batchSize, maximumConcurrency };
}

function describeBuiltIn(builtIn: PlannedFunction, plan: Plan) {
  const environment = {
    ...buildEnvironment(builtIn, plan),
    ...(builtIn.id === 'doctor' && { [variables.mappings]: formatMappings(plan) }),
  };
  return {
    ...describeFunction(builtIn, environment, choosePayload(builtIn, plan)),
    mapping: chooseMapping(builtIn),
  };
}

function chooseMapping({ id }: PlannedFunction) {
  if (id === 'timer') return describeQueueMapping(targets.wakeUps, 10, shareConcurrency(1));
  if (id !== 'relay') return null;
  return {
    eventSourceArn: refer('tables', tables.jobs, 'streamArn'),
    batchSize: 100,
    startingPosition: 'TRIM_HORIZON',
    parallelizationFactor: 1,
    // By default, a batch that crashes the relay would hold up its shard for a day. The timer finds what is dropped.
    maximumRetryAttempts: 2,
    filter: JSON.stringify(relayStreamFilter),
  };
}

function choosePayload({ id }: PlannedFunction, { workers }: Plan): object | undefined {
  if (id !== 'doctor') return undefined;
  const containers = workers.filter(({ runOn }) => runOn === 'container');
  const attemptTimeouts = byId(containers, ({ timeout }) => Math.ceil(timeout));
  return { monitoring: { construct: refer('deployment'), attemptTimeouts } };
}

function describeFunction(
  planned: PlannedFunction,
  environment: Readonly<Record<string, string>>,
  payload?: object,
) {
  const { id, timeout, memorySize, allowsRecursion, interval, statements } = planned;
  return {
    timeoutSeconds: toSeconds(timeout),
    memorySize,
    allowsRecursion,
    environment: { NODE_OPTIONS: '--enable-source-maps', ...environment },
    statements: statements.map((statement) => formatStatement(statement, id)),
    schedule: interval
      ? { minutes: interval / minutes(1), payload: payload ? JSON.stringify(payload) : null }
      : null,
  };
}

function describeContainer(worker: PlannedWorker, plan: Plan) {
  const queue = { [variables.queue]: refer('queues', worker.id, 'url') };
  return {
    environment: { ...buildWorkerEnvironment(worker, plan), ...queue },
    statements: worker.statements.map((statement) => formatStatement(statement, worker.id)),
  };
}

function buildWorkerEnvironment(worker: PlannedWorker, plan: Plan): Record<string, string> {
  const deadLetters = { [targets.deadLetters]: refer('deadLetters', worker.id, 'url') };
  return {
    ...buildEnvironment(worker, plan),
    [variables.targets]: JSON.stringify({ ...formatAddresses(worker.targets), ...deadLetters }),
    [variables.function]: JSON.stringify(worker.limits),
  };
}

function buildEnvironment(planned: PlannedFunction, plan: Plan): Record<string, string> {
  const source = planned.id === targets.commands(canaryJobName) ? 'canary' : planned.id;
  return {
    ...buildStorageEnvironment(planned.tables),
    [variables.targets]: JSON.stringify(formatAddresses(planned.targets)),
    ...(planned.needsDeployedJobs && { [variables.jobs]: JSON.stringify(plan.deployedJobs) }),
    [variables.metrics]: JSON.stringify({ construct: refer('deployment'), source }),
  };
}

function buildStorageEnvironment(tableNames: readonly string[]): Record<string, string> {
  return {
    [variables.bucket]: refer('bucket', 'name'),
    [variables.tables]: JSON.stringify(formatTableNames(tableNames)),
  };
}

function formatMappings({ workers, builtIns }: Plan): string {
  return JSON.stringify({
    ...byId(workers, ({ id, runOn }) =>
      runOn === 'container' ? containerMapping : refer('mappings', id, 'id'),
    ),
    ...(builtIns.relay && { relay: refer('mappings', 'relay', 'id') }),
    ...(builtIns.timer && { [targets.wakeUps]: refer('mappings', 'timer', 'id') }),
  });
}

/** What the user's own code needs for `createJobs(onAws())`. */
function describeCallers({ jobs }: Plan) {
  if (jobs.length === 0) return { environment: {}, statements: [] };
  const queues = listCommandTargets(jobs);
  const statements = [...allowAllCalls(), ...allowSends(queues, ['sqs:GetQueueUrl'])];
  return {
    environment: {
      ...buildStorageEnvironment([tables.jobs]),
      [variables.targets]: JSON.stringify(formatAddresses(queues, 'arn')),
    },
    statements: statements.map((statement) => formatStatement(statement)),
  };
}

function describeCommandLine(plan: Plan) {
  const { doctor } = plan.builtIns;
  const queues = byId(plan.workers, ({ id }) => refer('queues', id, 'url'));
  return {
    environment: {
      ...buildStorageEnvironment(doctor.tables),
      [variables.targets]: JSON.stringify({ ...formatAddresses(doctor.targets), ...queues }),
      [variables.jobs]: JSON.stringify(plan.deployedJobs),
      [variables.mappings]: formatMappings(plan),
    },
  };
}

const toSeconds = (duration: number): number => Math.ceil(duration / 1_000);
