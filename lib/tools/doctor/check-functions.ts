/*
 * The checks of `lanekeeper doctor` for a deployment's Lambda functions. Requests go through `access`, which adds
 * advice to their errors, such as the IAM permission that is missing.
 *
 * The relay and the timer are built-in functions. The relay reads the jobs table's stream, and sends the jobs' messages
 * and events. The timer runs every minute, wakes waiting jobs, and does any work that the relay has missed.
 *
 * This file imports an optional SDK client, so load it with `import(…).catch(explainMissingClients)`.
 */

import {
  GetAccountSettingsCommand,
  GetFunctionConfigurationCommand,
  GetFunctionRecursionConfigCommand,
  type LambdaClient,
} from '@aws-sdk/client-lambda';
import type { NameMap } from '../../aws/settings.ts';
import { targets } from '../../core/stored/names.ts';
import { type DoctorContext, importEventBridge } from './context.ts';
import {
  createFinding,
  type Finding,
  formatAwsCall,
  type Resource,
  resourceFailure,
} from './finding.ts';

/**
 * Reads a function's timeout in seconds, and its environment variables.
 *
 * @throws Failure `variables-unreadable` if the variables can't be decrypted. If we returned no variables instead, the
 * caller would wrongly conclude that they aren't set.
 */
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
  // The request succeeds even if we may not use the KMS key that encrypts the variables. The response then has an error
  // in place of the variables (Lambda API reference, "EnvironmentResponse").
  if (Environment?.Error === undefined)
    return { timeout: Timeout, variables: Environment?.Variables ?? {} };
  const problem = `has variables that can't be decrypted (${Environment.Error.ErrorCode}), so they were not checked. Allow kms:Decrypt on ${KMSKeyArn} for the user or role that runs this check`;
  throw resourceFailure(handler, 'variables-unreadable', problem);
}

/**
 * Warns if Lambda may mistake a chain of jobs for an endless loop, which it ends after about 16 invocations (Lambda
 * developer guide, "Use Lambda recursive loop detection to prevent infinite loops").
 */
export async function checkRecursion(
  { access }: DoctorContext,
  lambda: LambdaClient,
  handler: Resource,
): Promise<readonly Finding[]> {
  // `handler.names` holds lanekeeper's name for the queue that the function reads.
  if (!handler.names.some(sendsToItself)) return [];
  // This request accepts no version or alias.
  const FunctionName = parseFunctionName(handler.id);
  const { RecursiveLoop } = await access(handler, 'lambda:GetFunctionRecursionConfig', () =>
    lambda.send(new GetFunctionRecursionConfigCommand({ FunctionName })),
  );
  if (RecursiveLoop === 'Allow') return [];
  const call = formatAwsCall('lambda put-function-recursion-config', {
    'function-name': FunctionName,
    'recursive-loop': 'Allow',
  });
  const problem =
    "sends messages to its own queue by design, but Lambda may stop it as a recursive loop. Turn off Lambda's loop detection for this function";
  return [
    { ...createFinding(handler, 'recursion-terminated', problem, 'warning'), repair: [call] },
  ];
}

/** Takes NAME from `arn:aws:lambda:REGION:ACCOUNT:function:NAME:ALIAS`, or from `NAME:ALIAS`. The alias is optional. */
export function parseFunctionName(nameOrArn: string): string {
  return nameOrArn.replace(/^.*:function:/, '').replace(/:.*/, '');
}

/**
 * Returns whether the function that reads this queue also sends messages to it. A job's worker does so to start the
 * next job of its group. The timer and the function that sends messages saved in PostgreSQL do so to wake themselves.
 */
function sendsToItself(queueName: string): boolean {
  const isForWakeUps = queueName === targets.wakeUps || queueName === targets.postgres;
  // `targets.job('')` is the prefix that the names of all job queues share.
  return isForWakeUps || queueName.startsWith(targets.job(''));
}

/**
 * Warns if full queues would leave no concurrency to the other functions. The default quota is 1,000, but a new account
 * often has 10 (Lambda developer guide, "Lambda quotas").
 *
 * `queueConcurrency` is the sum of the maximum concurrency of the queues' event source mappings.
 */
export async function checkConcurrency(
  { access }: DoctorContext,
  lambda: LambdaClient,
  queueConcurrency: number,
): Promise<readonly Finding[]> {
  if (queueConcurrency === 0) return [];
  const resource: Resource = { kind: 'quota', id: 'concurrent executions', names: [] };
  const { AccountLimit } = await access(resource, 'lambda:GetAccountSettings', () =>
    lambda.send(new GetAccountSettingsCommand({})),
  );
  const quota = AccountLimit?.ConcurrentExecutions ?? Infinity;
  if (queueConcurrency < quota) return [];
  const call = formatAwsCall('service-quotas request-service-quota-increase', {
    'service-code': 'lambda',
    'quota-code': 'L-B99A9384',
    'desired-value': String(queueConcurrency + 1_000),
  });
  const message = `a backlog in your queues could throttle all other Lambda functions, because the account's quota is ${quota} concurrent invocations, and the queues can use up to ${queueConcurrency}. Lower their maxConcurrency, or raise the quota`;
  return [{ level: 'warning', code: 'concurrency-quota-low', message, repair: [call] }];
}

const timerOutage = {
  subject: 'the timer',
  consequence:
    'so jobs never continue after long waits, and nothing recovers the jobs and events that get stuck after a failure',
};
const schedulesOutage = { subject: 'the function "schedules"', consequence: 'so no schedule runs' };

/** Checks that an enabled rule starts the timer or the function `schedules`. */
export async function checkRule(
  { config, access }: DoctorContext,
  handler: Resource,
): Promise<readonly Finding[]> {
  const sdk = await importEventBridge();
  const { subject, consequence } = handler.names.includes(targets.wakeUps)
    ? timerOutage
    : schedulesOutage;
  const client = new sdk.EventBridgeClient(config);
  const { RuleNames = [] } = await access(handler, 'events:ListRuleNamesByTarget', () =>
    client.send(new sdk.ListRuleNamesByTargetCommand({ TargetArn: handler.id })),
  );
  if (RuleNames.length === 0) {
    const problem = `has no EventBridge rule that starts it, ${consequence}. Create an EventBridge rule with the schedule rate(1 minute). As the rule's targets, add the function "timer" and, if a job has schedules, the function "schedules". Allow the rule to invoke each of them`;
    return [createFinding(handler, 'rule-missing', problem)];
  }
  const findings: Finding[] = [];
  for (const Name of RuleNames) {
    const rule: Resource = { kind: 'rule', id: Name, names: [] };
    const { State } = await access(rule, 'events:DescribeRule', () =>
      client.send(new sdk.DescribeRuleCommand({ Name })),
    );
    if (State !== 'DISABLED') return [];
    const call = formatAwsCall('events enable-rule', { name: Name });
    const problem = `is disabled and doesn't start ${subject}, ${consequence}. Enable it`;
    findings.push({ ...createFinding(rule, 'rule-disabled', problem), repair: [call] });
  }
  return findings;
}
