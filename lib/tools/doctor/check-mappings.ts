// This file imports an optional SDK client, so load it with `importOptional`.

import { DescribeTableCommand } from '@aws-sdk/client-dynamodb';
import {
  type EventSourceMappingConfiguration,
  GetEventSourceMappingCommand,
  LambdaClient,
} from '@aws-sdk/client-lambda';
import { importOptional } from '../../aws/clients.ts';
import {
  hasJobs,
  type NameMap,
  readFunctionLimits,
  resolveMappings,
  resolveTables,
  resolveTargets,
} from '../../aws/settings.ts';
import { findDeadLetterArn, type QueueAttributes } from '../../aws/sqs/queues.ts';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import { sqsMaximum, visibilityTimeoutFactor } from '../../core/resources/queue-limits.ts';
import type { QueueReader } from '../../core/resources/queue-rules.ts';
import {
  containerMapping,
  environmentVariables,
  tables,
  targets,
} from '../../core/resources/resources.ts';
import { seconds, zero } from '../../core/time.ts';
import { checkConcurrency } from './check-concurrency.ts';
import { checkDeployedJobs, checkRecursion, readFunction } from './check-functions.ts';
import { queuePermissions } from './check-resources.ts';
import type { DoctorContext } from './context.ts';
import {
  catchAsFindings,
  catchAsWarnings,
  type DoctorReport,
  type Finding,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';
import { checkMappingSettings, isQueueMapping } from './mapping-rules.ts';
import { checkDeadLetterQueue, checkSourceQueue, type HandlerSettings } from './queue-rules.ts';

/** Checks each event source mapping and its queue, and that every source that needs a mapping has one. */
export async function checkMappings(context: DoctorContext): Promise<DoctorReport> {
  const lambda = new LambdaClient(context.config);
  const ids = resolveMappings(context.settings);
  const mappings = Object.entries(ids).filter(([, id]) => id !== containerMapping);
  const streamArn = hasJobs(context.settings) ? await findJobsStreamArn(context) : undefined;
  const findings: Finding[] = [];
  const sources = new Map<string, string>();
  let queueConcurrency = 0;
  // The requests are sequential, because Lambda allows 15 per second (AWS Lambda Developer Guide, "Lambda quotas").
  for (const [name, id] of mappings) {
    const resource: Resource = { kind: 'mapping', id, names: [name] };
    try {
      const mapping = await context.access(resource, 'lambda:GetEventSourceMapping', () =>
        lambda.send(new GetEventSourceMappingCommand({ UUID: id })),
      );
      sources.set(name, mapping.EventSourceArn ?? '');
      queueConcurrency += mapping.ScalingConfig?.MaximumConcurrency ?? 0;
      findings.push(...checkMappingSettings(mapping, resource, streamArn));
      findings.push(...(await checkReader(context, lambda, mapping, name)));
    } catch (error) {
      findings.push(...catchAsFindings(error));
    }
  }
  const containerQueues = Object.entries(resolveTargets(context.settings))
    .filter(([name]) => ids[name] === containerMapping)
    .map(([name, id]): Resource => ({ kind: 'queue', id, names: [name] }));
  for (const queue of containerQueues)
    findings.push(...(await readAndCheckContainerQueue(context, queue).catch(catchAsFindings)));
  findings.push(
    ...(await checkConcurrency(context, lambda, queueConcurrency).catch(catchAsWarnings)),
  );
  const readSources = [...sources.values(), ...containerQueues.map(({ id }) => id)];
  // A mapping that couldn't be read may have any source.
  if (hasJobs(context.settings) && sources.size === mappings.length)
    findings.push(...checkUnmappedSources(resolveTargets(context.settings), readSources));
  findings.push(...(await loadAndCheckSubscriptions(context, sources).catch(catchAsFindings)));
  const summary = `${mappings.length} event source mappings, with their queues and functions`;
  return { findings, checked: [summary] };
}

/** Checks the function of a mapping, and the queue of a worker or consumer. */
async function checkReader(
  context: DoctorContext,
  lambda: LambdaClient,
  mapping: EventSourceMappingConfiguration,
  name: string,
): Promise<readonly Finding[]> {
  const handler: Resource = { kind: 'function', id: mapping.FunctionArn ?? '', names: [name] };
  const isRelayOrTimer = !isQueueMapping(mapping) || name === targets.wakeUps;
  const findings = isRelayOrTimer
    ? await checkDeployedJobs(context, lambda, handler)
    : await readAndCheckSourceQueue(context, lambda, mapping, name);
  return [
    ...findings,
    ...(name === targets.wakeUps ? await loadAndCheckRule(context, mapping) : []),
    ...(await checkRecursion(context, lambda, handler).catch(catchAsWarnings)),
  ];
}

/** The SDK client of EventBridge is optional, and an operator may lack its permissions, so either is only a warning. */
function loadAndCheckRule(
  context: DoctorContext,
  { FunctionArn = '' }: EventSourceMappingConfiguration,
): Promise<readonly Finding[]> {
  return importOptional('@aws-sdk/client-eventbridge', () => import('./check-rule.ts'))
    .then(({ checkTimerRule }) => checkTimerRule(context, FunctionArn))
    .catch(catchAsWarnings);
}

/** Ignores errors, because `checkResources` has already reported them. */
async function findJobsStreamArn({ dynamo, settings }: DoctorContext): Promise<string | undefined> {
  const command = new DescribeTableCommand({ TableName: resolveTables(settings)[tables.jobs] });
  const response = await dynamo.send(command).catch(() => undefined);
  return response?.Table?.LatestStreamArn;
}

async function readAndCheckSourceQueue(
  context: DoctorContext,
  lambda: LambdaClient,
  { EventSourceArn = '', FunctionArn = '' }: EventSourceMappingConfiguration,
  name: string,
): Promise<readonly Finding[]> {
  const queue: Resource = { kind: 'queue', id: EventSourceArn, names: [name] };
  const lambdaFunction: Resource = { kind: 'function', id: FunctionArn, names: [name] };
  const [{ timeout: functionTimeout, variables: env }, attributes] = await Promise.all([
    readFunction(context, lambda, lambdaFunction),
    context.access(queue, queuePermissions, () => context.readQueue(queue.id)),
  ]);
  const ownTargets = env[environmentVariables.targets] ? resolveTargets({}, env) : {};
  const deadLetters = ownTargets[targets.deadLetters];
  // The relay of `postgres` has a short visibility timeout on purpose, so that a crash doesn't hold up its one group.
  const timeout = name === targets.postgres ? 0 : functionTimeout;
  // The function's timeout may have been changed by hand, so the visibility timeout in its limits can be outdated.
  const visibility = seconds(visibilityTimeoutFactor * timeout);
  // Only the function of a definition is told its limits.
  const limits = readFunctionLimits(env);
  const kind = chooseKind(name, limits ? 'definition' : 'fifo-handler');
  return checkQueues(context, queue, attributes, { ...limits, kind, visibility, deadLetters });
}

/** A worker sets the visibility timeout with each receive, so that of its queue is never too short. */
async function readAndCheckContainerQueue(
  context: DoctorContext,
  queue: Resource,
): Promise<readonly Finding[]> {
  const read = () => context.readQueue(queue.id);
  const attributes = await context.access(queue, queuePermissions, read);
  const [name = ''] = queue.names;
  return checkQueues(context, queue, attributes, {
    kind: chooseKind(name, 'definition'),
    maxReceiveCount: sqsMaximum.receiveCount,
    // The messages that wake the relay of `postgres` are meant to expire.
    retention: name === targets.postgres ? zero : sqsMaximum.retention,
  });
}

const chooseKind = (target: string, otherwise: QueueReader['kind']) =>
  target.startsWith(targets.commands('')) ? 'job' : otherwise;

/** Checks a queue and its dead-letter queue. */
async function checkQueues(
  context: DoctorContext,
  queue: Resource,
  attributes: QueueAttributes,
  reader: HandlerSettings,
): Promise<readonly Finding[]> {
  const findings = checkSourceQueue(attributes, queue, reader);
  const id = findDeadLetterArn(attributes);
  if (id === undefined) return findings;
  const deadLetters: Resource = { kind: 'queue', id, names: [] };
  const deadLetterFindings = await context
    .access(deadLetters, queuePermissions, () => context.readQueue(id))
    .then((found) => checkDeadLetterQueue(found, deadLetters, attributes, reader), catchAsFindings);
  return [...findings, ...deadLetterFindings];
}

/** The SDK client of SNS is optional, so this check is loaded only if consumers get their events from a topic. */
async function loadAndCheckSubscriptions(
  context: DoctorContext,
  sources: ReadonlyMap<string, string>,
): Promise<readonly Finding[]> {
  const queues = [...sources]
    .filter(([name]) => name.startsWith(targets.consumer('')))
    .map(([name, id]): Resource => ({ kind: 'queue', id, names: [name] }));
  const address = resolveTargets(context.settings)[targets.events] ?? '';
  if (queues.length === 0 || address.split(':')[2] !== 'sns') return [];
  const { checkSubscriptions } = await importOptional(
    '@aws-sdk/client-sns',
    () => import('./check-subscriptions.ts'),
  );
  return checkSubscriptions(context, address, queues);
}

/** Checks that the sources of the mappings include every command queue, the wake-up queue and a DynamoDB stream. */
export function checkUnmappedSources(
  targetAddresses: NameMap,
  sourceArns: readonly string[],
): readonly Finding[] {
  const failures: Failure[] = [];
  const mappedQueues = new Set(sourceArns.map(getAccountAndName));
  for (const [name, id] of Object.entries(targetAddresses)) {
    const isForWakeUps = name === targets.wakeUps;
    const needsMapping = isForWakeUps || name.startsWith(targets.commands(''));
    if (!needsMapping || mappedQueues.has(getAccountAndName(id))) continue;
    const problem = isForWakeUps
      ? 'has no event source mapping, so short waits end up to a minute late. Create one for the timer'
      : 'has no event source mapping, so its jobs never run. Create one';
    failures.push(resourceFailure({ kind: 'queue', id, names: [name] }, 'queue-unread', problem));
  }
  if (!(targets.wakeUps in targetAddresses)) {
    const message = `there is no target "${targets.wakeUps}", so short waits can't end on time. Create a standard queue with a mapping for the timer, and put it into ${environmentVariables.targets}`;
    failures.push(fatal('wake-ups-missing', message));
  }
  if (!sourceArns.some((arn) => arn.split(':')[2] === 'dynamodb')) {
    const message =
      "the jobs table's stream has no event source mapping, so events and jobs wait minutes for the timer. Create one for the relay";
    failures.push(fatal('stream-unread', message));
  }
  return failures.map((failure) => toFinding('error', failure));
}

/** The URL and the ARN of a queue both end with its account and name, so this makes them comparable. */
function getAccountAndName(urlOrArn: string): string {
  return urlOrArn.split(/[/:]/).slice(-2).join('/');
}
