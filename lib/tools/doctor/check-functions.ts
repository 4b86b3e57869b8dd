// This file imports an optional SDK client, so load it with `importOptional`.

import {
  GetFunctionConfigurationCommand,
  GetFunctionRecursionConfigCommand,
  type LambdaClient,
} from '@aws-sdk/client-lambda';
import { isNameMap, type NameMap, resolveMappings, resolveTargets } from '../../aws/settings.ts';
import { environmentVariables, targets } from '../../core/resources/resources.ts';
import { tryParseJson } from '../../core/values/json.ts';
import { type DoctorContext, listJobNames, loadAllNames } from './context.ts';
import {
  type Finding,
  formatAwsCommand,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';

/** @throws Failure `variables-unreadable` if Lambda leaves them out, so that they don't look missing */
export async function readFunction(
  { access }: DoctorContext,
  lambda: LambdaClient,
  handler: Resource,
): Promise<{ readonly timeout: number; readonly variables: NameMap }> {
  const {
    Timeout = 0,
    Environment,
    KMSKeyArn = 'their key',
  } = await access(handler, 'lambda:GetFunctionConfiguration', () =>
    lambda.send(new GetFunctionConfigurationCommand({ FunctionName: handler.id })),
  );
  // The request succeeds even if the caller may not use the key (API reference, "EnvironmentResponse").
  if (Environment?.Error === undefined)
    return { timeout: Timeout, variables: Environment?.Variables ?? {} };
  const problem = `has variables that can't be decrypted (${Environment.Error.ErrorCode}), so they were not checked. Allow kms:Decrypt on ${KMSKeyArn} for the user or role that runs this check`;
  throw resourceFailure(handler, 'variables-unreadable', problem);
}

/** The relay and the timer load no definitions, so this checks that their environment lists every job that has a queue. */
export async function checkDeployedJobs(
  context: DoctorContext,
  lambda: LambdaClient,
  handler: Resource,
): Promise<readonly Finding[]> {
  const { variables } = await readFunction(context, lambda, handler);
  const variable = environmentVariables.jobs;
  const entries = tryParseJson(variables[variable] ?? '');
  const listed = isNameMap(entries) ? await loadAllNames(context, entries) : {};
  const missing = listJobNames(context).filter(
    (name) => !Object.hasOwn(listed, name) && !isSharedQueue(context, name),
  );
  if (missing.length === 0) return [];
  const problem = `lacks "${missing.join('", "')}" in ${variable}, so such jobs may never be woken, sent again or deleted. Deploy again, or add an entry such as {"${missing[0]}":"defaults"}`;
  return [toFinding('error', resourceFailure(handler, 'jobs-unlisted', problem))];
}

/** A `sharedQueue` has a target like a job. But it also has the mapping, and its jobs have the same address. */
function isSharedQueue({ settings }: DoctorContext, name: string): boolean {
  const target = targets.commands(name);
  const { [target]: address, ...others } = resolveTargets(settings);
  const hasJobs = Object.entries(others).some(
    ([other, otherAddress]) => other.startsWith(targets.commands('')) && otherAddress === address,
  );
  return hasJobs && target in resolveMappings(settings);
}

/**
 * Warns if Lambda may take a chain of jobs for an endless loop, which it ends after about 16 invocations (Lambda
 * developer guide, "Use Lambda recursive loop detection to prevent infinite loops").
 *
 * A worker sends the command of its group's next job to its own queue, and the timer and the relay of `postgres` wake
 * themselves.
 */
export async function checkRecursion(
  { access }: DoctorContext,
  lambda: LambdaClient,
  handler: Resource,
): Promise<readonly Finding[]> {
  if (!handler.names.some(sendsToItself)) return [];
  // This request accepts no version or alias.
  const FunctionName = handler.id.split(':')[6] ?? handler.id;
  const { RecursiveLoop } = await access(handler, 'lambda:GetFunctionRecursionConfig', () =>
    lambda.send(new GetFunctionRecursionConfigCommand({ FunctionName })),
  );
  if (RecursiveLoop === 'Allow') return [];
  const command = formatAwsCommand('lambda put-function-recursion-config', {
    'function-name': FunctionName,
    'recursive-loop': 'Allow',
  });
  const problem = `sends messages to its own queue, so Lambda may stop it as a recursive loop. Allow that: ${command}`;
  return [toFinding('warning', resourceFailure(handler, 'recursion-terminated', problem))];
}

function sendsToItself(queueName: string): boolean {
  const isForWakeUps = queueName === targets.wakeUps || queueName === targets.postgres;
  return isForWakeUps || queueName.startsWith(targets.commands(''));
}
