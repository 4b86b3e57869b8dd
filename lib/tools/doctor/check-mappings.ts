/*
 * The part of `lanekeeper doctor` that checks a deployment's event source mappings, which connect each queue or stream
 * to its Lambda function. Each problem becomes a *finding* in the report. `collectFindings` waits for checks, and turns
 * a check that couldn't run, for example because of a missing permission, into a finding too.
 *
 * This file imports an optional SDK client, so load it with `import(…).catch(explainMissingClients)`.
 */

import { DescribeTableCommand } from '@aws-sdk/client-dynamodb';
import { GetEventSourceMappingCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { readFunctionLimits, resolveTargets } from '../../aws/settings.ts';
import { findDeadLetterArn } from '../../aws/sqs/queues.ts';
import { containerMapping, environmentVariables } from '../../core/resources/environment.ts';
import { sqsMaximum, visibilityTimeoutFactor } from '../../core/resources/queue-limits.ts';
import type { QueueReader } from '../../core/resources/queue-rules.ts';
import { tables, targets } from '../../core/stored/names.ts';
import { type Duration, seconds, zero } from '../../core/time.ts';
import { checkConcurrency, checkRecursion, checkRule, readFunction } from './check-functions.ts';
import { checkAddedMappings } from './check-statement.ts';
import { checkSubscriptions } from './check-subscriptions.ts';
import type { DoctorContext } from './context.ts';
import { collectFindings, type Finding, type Resource } from './finding.ts';
import { checkMappingSettings, isDelayQueue, isQueueMapping } from './mapping-rules.ts';
import { checkDeadLetterQueue, checkSourceQueue, type HandlerSettings } from './queue-rules.ts';

/** Checks each event source mapping with its queue and its function, and the queues that containers read. */
export async function checkMappings(context: DoctorContext): Promise<readonly Finding[]> {
  const lambda = new LambdaClient(context.config);
  const streamArn = await findJobsStreamArn(context);
  const consumerQueues: Resource[] = [];
  const queueHandlers: Resource[] = [];
  let queueConcurrency = 0;

  async function checkMapping(name: string, id: string): Promise<readonly Finding[]> {
    const resource: Resource = { kind: 'mapping', id, names: [name] };
    const mapping = await context.access(resource, 'lambda:GetEventSourceMapping', () =>
      lambda.send(new GetEventSourceMappingCommand({ UUID: id })),
    );
    const queue: Resource = { kind: 'queue', id: mapping.EventSourceArn ?? '', names: [name] };
    const handler: Resource = { kind: 'function', id: mapping.FunctionArn ?? '', names: [name] };
    if (name.startsWith(targets.consumer(''))) consumerQueues.push(queue);
    queueConcurrency += mapping.ScalingConfig?.MaximumConcurrency ?? 0;
    const runsEveryMinute = isDelayQueue(name);
    const queueChecks: Promise<readonly Finding[]>[] = [];
    if (isQueueMapping(mapping) && !runsEveryMinute) {
      queueHandlers.push(handler);
      queueChecks.push(checkFunctionQueue(context, lambda, { queue, handler }));
    }
    return [
      ...checkMappingSettings(mapping, resource, streamArn),
      ...(await collectFindings(queueChecks)),
      // If these checks can't run, that is only a warning, because an operator may not have the permissions for them,
      // or may not have installed the SDK client for EventBridge.
      ...(await collectFindings(
        [
          ...(runsEveryMinute ? [checkRule(context, handler)] : []),
          checkRecursion(context, lambda, handler),
        ],
        'warning',
      )),
    ];
  }

  const findings: Finding[] = [];
  // We check one mapping at a time, because Lambda's API allows only 15 requests per second (AWS Lambda Developer
  // Guide, "Lambda quotas").
  for (const [name, id] of Object.entries(context.mappings)) {
    // A queue that containers poll has no mapping, so it is listed with a placeholder instead of an id.
    const check =
      id === containerMapping ? checkContainerQueue(context, name) : checkMapping(name, id);
    findings.push(...(await collectFindings([check])));
  }
  return [
    ...findings,
    ...(await collectFindings([checkAddedMappings(context, lambda, queueHandlers)], 'warning')),
    ...(await collectFindings([checkConcurrency(context, lambda, queueConcurrency)], 'warning')),
    ...(await collectFindings([checkSubscriptions(context, consumerQueues)])),
  ];
}

/** Returns the ARN of the jobs table's stream. We ignore errors here, because `checkTables` reports them. */
async function findJobsStreamArn(context: DoctorContext): Promise<string | undefined> {
  const TableName = context.tables[tables.jobs];
  if (TableName === undefined) return undefined;
  const response = await context.dynamo
    .send(new DescribeTableCommand({ TableName }))
    .catch(() => undefined);
  return response?.Table?.LatestStreamArn;
}

/** Checks that a queue's settings suit the Lambda function that reads it. */
async function checkFunctionQueue(
  context: DoctorContext,
  lambda: LambdaClient,
  { queue, handler }: { queue: Resource; handler: Resource },
): Promise<readonly Finding[]> {
  const [name = ''] = queue.names;
  const { timeout: functionTimeout, variables: env } = await readFunction(context, lambda, handler);
  // The function's environment may name the queue to which its handler sends dead letters.
  const ownTargets = env[environmentVariables.targets] ? resolveTargets({}, env) : {};
  const deadLetters = ownTargets[targets.deadLetters];
  // The function of a *definition* (a job, a consumer or a `defineQueue`) has an environment variable with the queue
  // settings that it expects, such as the retention. The function of a plain `fifoHandler` doesn't have that variable.
  const expectedSettings = readFunctionLimits(env);
  const kind = chooseKind(name, expectedSettings ? 'definition' : 'fifo-handler');
  // We calculate the visibility timeout instead of taking it from `expectedSettings`. The value there is outdated if
  // somebody has changed the function's timeout by hand.
  const visibility = calculateMinimumVisibility(name, functionTimeout);
  return checkQueuePair(context, queue, { ...expectedSettings, kind, visibility, deadLetters });
}

/** Returns the shortest visibility timeout that we accept for a queue. */
function calculateMinimumVisibility(queueName: string, functionTimeoutSeconds: number): Duration {
  // The queue `postgres` wakes the function that sends messages from PostgreSQL. Its visibility timeout is short on
  // purpose. All of its messages are in one group, so after a crash they all wait until that timeout ends.
  if (queueName === targets.postgres) return zero;
  return seconds(visibilityTimeoutFactor * functionTimeoutSeconds);
}

/**
 * Checks a queue that containers poll. We don't check the queue's visibility timeout, because a container sets its own
 * timeout each time that it receives messages.
 */
async function checkContainerQueue(context: DoctorContext, name: string) {
  const id = context.targets[name];
  if (id === undefined) return [];
  const queue: Resource = { kind: 'queue', id, names: [name] };
  return checkQueuePair(context, queue, {
    kind: chooseKind(name, 'definition'),
    maxReceiveCount: sqsMaximum.receiveCount,
    // The messages in the queue `postgres` are only wake-up calls that are meant to expire, so any retention is fine.
    retention: name === targets.postgres ? zero : sqsMaximum.retention,
  });
}

/** Returns the kind of handler that reads a queue. A job's queue is recognized by the prefix of its name. */
const chooseKind = (target: string, otherwise: QueueReader['kind']) =>
  target.startsWith(targets.job('')) ? 'job' : otherwise;

/** Checks a queue and its dead-letter queue against the needs of `reader`, the handler that reads the queue. */
async function checkQueuePair(context: DoctorContext, queue: Resource, reader: HandlerSettings) {
  const attributes = await context.readQueue(queue);
  const findings = checkSourceQueue(attributes, queue, reader);
  const id = findDeadLetterArn(attributes);
  if (id === undefined) return findings;
  const deadLetters: Resource = { kind: 'queue', id, names: [] };
  const check = context
    .readQueue(deadLetters)
    .then((found) => checkDeadLetterQueue(found, deadLetters, attributes, reader));
  return [...findings, ...(await collectFindings([check]))];
}
