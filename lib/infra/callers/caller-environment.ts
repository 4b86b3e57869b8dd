/*
 * Sets the environment variables by which a user's Lambda function finds lanekeeper's resources, for the grants in
 * callers.ts. `LANEKEEPER_TABLES` and `LANEKEEPER_TARGETS` are JSON maps from logical names to tables and to *targets*,
 * the queues that the function may send to. Several grants can add to them, so a child construct remembers each map.
 *
 * A grant can also go to a function that lanekeeper has created for a job, a queue or a consumer. That function belongs
 * to a `LambdaQueue` construct, which has set both variables already.
 */

import { isDeepStrictEqual } from 'node:util';
import { type aws_lambda as lambda, Stack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import type { NameMap } from '../../aws/settings.ts';
import { fatal } from '../../core/failures/failure.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import { tables, targets } from '../../core/stored/names.ts';
import type { FormerKeys } from '../access/keys.ts';
import { addQuotaChecks } from '../checks/quotas.ts';
import { maxEntries, type Settings } from '../lambda/settings.ts';
import type { LanekeeperAttributes } from '../props.ts';
import { findLambdaQueue } from '../queues/lambda-queue.ts';
import { readEnvironment } from '../template-values.ts';

/** The queue of each job, by the job's name. */
export type JobQueues = LanekeeperAttributes['queues'];

export interface CallerResources extends LanekeeperAttributes, FormerKeys {
  /** A stack with many jobs stores the map of their queues in S3. `jobQueueTargets` then points to that object. */
  readonly stored?: { readonly settings: Settings; readonly jobQueueTargets: NameMap };
}

export function addSubmitEnvironment(resources: CallerResources, handler: lambda.Function): void {
  const { jobsTable, bucket } = resources;
  addBucket(handler, bucket.bucketName);
  addTables(handler, { [tables.jobs]: jobsTable.tableName });
  addJobQueueTargets(resources, handler);
}

export function addBucket(handler: lambda.Function, bucketName: string): void {
  refuseToOverwrite(handler, environmentVariables.bucket, bucketName);
  handler.addEnvironment(environmentVariables.bucket, bucketName);
}

/** Adds tables to a function's `LANEKEEPER_TABLES`, and keeps those that are already there. */
export function addTables(handler: lambda.Function, added: NameMap): void {
  const variable =
    handler.node.children.find((child) => child instanceof TablesVariable) ??
    new TablesVariable(handler, 'LanekeeperTables');
  const current = findCurrentTables(handler, variable, added);
  const names = { ...current, ...added };
  const replaced = Object.keys(current).find((name) => current[name] !== names[name]);
  if (replaced)
    throw fatal(
      'settings-conflict',
      `${handler.node.path} already has access to a table named "${replaced}" from another Lanekeeper construct, and can't use two tables with the same name. Use a separate function for each construct`,
    );
  variable.names = names;
  handler.addEnvironment(environmentVariables.tables, JSON.stringify(names));
  addQuotaChecks(handler);
}

/** Returns the tables that lanekeeper has given the function so far. Throws if the user has set others. */
function findCurrentTables(
  handler: lambda.Function,
  { names: fromEarlierGrants }: TablesVariable,
  added: NameMap,
): NameMap {
  const lambdaQueue = findLambdaQueue(handler);
  if (lambdaQueue) return fromEarlierGrants ?? lambdaQueue.tableNames;
  if (fromEarlierGrants) {
    // The user must not have changed the variable since the last grant.
    refuseToOverwrite(handler, environmentVariables.tables, JSON.stringify(fromEarlierGrants));
    return fromEarlierGrants;
  }
  // This is the first grant. If the user has set the variable, it must be just what we would write.
  refuseToOverwrite(handler, environmentVariables.tables, JSON.stringify(added));
  return {};
}

class TablesVariable extends Construct {
  names: NameMap | undefined;
}

/**
 * A function that knows a job's queue can send the job's message itself, right after submitting. That only saves time,
 * because the table's stream causes the same message. So if the user has set the variable, we leave it as it is.
 */
function addJobQueueTargets(resources: CallerResources, handler: lambda.Function): void {
  const writer = getTargetsWriter(handler);
  if (writer === undefined) return;
  const arns = listJobQueueArns(resources.queues);
  if (arns) writer.addTargets(arns);
  else writer.addTargets(shareStoredTargets(resources, handler));
}

/**
 * Returns `undefined` if there are too many queues for an environment variable. We use ARNs and not URLs, because the
 * IAM policy needs the ARNs anyway, so a function in another stack causes no further CloudFormation exports.
 */
export function listJobQueueArns(queues: JobQueues): NameMap | undefined {
  const entries = Object.entries(queues).map(([name, { queueArn }]) => [
    targets.job(name),
    queueArn,
  ]);
  return entries.length > maxEntries ? undefined : Object.fromEntries(entries);
}

/** The construct that keeps a function's `LANEKEEPER_TARGETS`. Each function has at most one. */
interface TargetsWriter {
  addTargets(addresses: NameMap): void;
}

/** Finds or creates a function's writer. Returns `undefined` if the user has set the variable. */
export function getTargetsWriter(handler: lambda.Function): TargetsWriter | undefined {
  // A `LambdaQueue` writes the variable of its own function.
  const lambdaQueue = findLambdaQueue(handler);
  if (lambdaQueue) return lambdaQueue;
  const fromEarlierGrant = handler.node.children.find((child) => child instanceof TargetsVariable);
  if (fromEarlierGrant) return fromEarlierGrant;
  const isSetByUser = environmentVariables.targets in readEnvironment(handler);
  return isSetByUser ? undefined : new TargetsVariable(handler, 'LanekeeperTargets');
}

class TargetsVariable extends Construct implements TargetsWriter {
  #addresses: NameMap = {};

  addTargets(addresses: NameMap): void {
    this.#addresses = { ...addresses, ...this.#addresses };
    const handler = this.node.scope as lambda.Function;
    handler.addEnvironment(environmentVariables.targets, JSON.stringify(this.#addresses));
  }
}

/**
 * Points a function to the map of queues in S3, but only if both are in the same stack. The object's key changes with
 * the list of jobs, and CloudFormation can't change a value that another stack imports.
 */
function shareStoredTargets({ stored }: CallerResources, handler: lambda.Function): NameMap {
  if (stored === undefined) return {};
  if (findRootStack(Stack.of(stored.settings)) !== findRootStack(handler.stack)) return {};
  stored.settings.grantRead(handler);
  return stored.jobQueueTargets;
}

export function findRootStack(stack: Stack): Stack {
  return stack.nestedStackParent ? findRootStack(stack.nestedStackParent) : stack;
}

/** Throws if the variable already has another value, which CDK's `addEnvironment` would silently replace. */
function refuseToOverwrite(handler: lambda.Function, name: string, value: string): void {
  const existing = readEnvironment(handler)[name];
  if (existing === undefined || isDeepStrictEqual(existing, Stack.of(handler).resolve(value)))
    return;
  throw fatal(
    'settings-conflict',
    `${handler.node.path} already has the environment variable ${name} with another value, which this grant would replace. If you have set the variable yourself, remove it. If another Lanekeeper construct has set it, use a separate function for each construct`,
  );
}
