/*
 * Creates the Lambda functions of the CDK constructs. That includes the functions that run the user's handlers, and the
 * built-in functions that lanekeeper deploys for itself, such as the one that publishes events.
 */

import {
  Duration,
  type aws_ec2 as ec2,
  aws_events as events,
  aws_iam as iam,
  aws_lambda as lambda,
  aws_logs as logs,
  Names,
  aws_lambda_nodejs as nodejs,
  RemovalPolicy,
  Stack,
} from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { sourceMapEnvironment } from '../../plan/environment.ts';
import type { PlannedFunction } from '../../plan/plan.ts';
import { acknowledgeRule, acknowledgeWildcard, grantVpcAccess } from '../access/grants.ts';
import { grantFormerKeys } from '../access/keys.ts';
import { addQuotaChecks, addRoleSizeCheck } from '../checks/quotas.ts';
import { adaptBundling, chooseRuntime } from '../emulator.ts';
import { type FunctionOptions, mergeEnvironments, mergeOptions } from '../function-options.ts';
import type { FunctionSize, LanekeeperProps, QueueOptions, SharedProps } from '../props.ts';
import { resolveBundling, warnOfNativePackages } from './bundling.ts';
import { ensureEntryInProject } from './project-entry.ts';

export const defaultTimeout: Duration = Duration.minutes(1);

export interface FunctionProps
  extends FunctionOptions,
    FunctionSize,
    SharedProps,
    Pick<LanekeeperProps, 'functionDefaults'>,
    Pick<QueueOptions, 'reservedConcurrency'> {
  readonly entry: string;
  /**
   * Turns off Lambda's loop detection, which stops a function that keeps triggering itself.
   * {@link PlannedFunction.allowsRecursion} explains why jobs need this. @default false
   */
  readonly allowsRecursion?: boolean;
}

/**
 * Creates a function, with its log group and its role. The log group is created in `logScope`, so that it
 * can stay in the main stack when the function is in a nested stack.
 */
export function createFunction(
  scope: Construct,
  props: FunctionProps,
  logScope: Construct = scope,
): lambda.Function {
  const { tracing, reservedConcurrency, functionDefaults = {} } = props;
  const {
    logRetention = logs.RetentionDays.ONE_MONTH,
    vpc,
    ...options
  } = mergeOptions(functionDefaults, props);
  const logGroup = new logs.LogGroup(logScope, 'FunctionLogs', {
    retention: logRetention,
    removalPolicy: props.removalPolicy ?? RemovalPolicy.RETAIN,
  });
  const role = resolveRole(scope, options.role, Stack.of(logScope));
  logGroup.grantWrite(role);
  // Let the function decrypt data that was written before the user changed the KMS key.
  grantFormerKeys(role, props);
  if (vpc !== undefined) grantVpcAccess(role);

  // `adaptBundling` changes the options only when we deploy to an emulator, such as LocalStack.
  const bundling = adaptBundling(resolveBundling(options, scope.node.path));
  const sourceMaps = bundling.sourceMap ? sourceMapEnvironment : undefined;
  const handler = new nodejs.NodejsFunction(scope, 'Function', {
    ...options,
    ...(vpc && { vpc: vpc as ec2.IVpc }),
    entry: ensureEntryInProject(props.entry, process.cwd(), options),
    timeout: props.timeout ?? defaultTimeout,
    memorySize: props.memorySize ?? 512,
    role,
    logGroup,
    runtime: chooseRuntime(),
    tracing: tracing ? lambda.Tracing.ACTIVE : lambda.Tracing.DISABLED,
    environment: mergeEnvironments(sourceMaps, options.environment),
    bundling,
    ...(props.allowsRecursion && { recursiveLoop: lambda.RecursiveLoop.ALLOW }),
    ...(reservedConcurrency !== undefined && { reservedConcurrentExecutions: reservedConcurrency }),
  });
  // Tell cdk-nag, a linter for CDK apps, that the wildcard in the permissions for tracing is intended.
  if (tracing) acknowledgeWildcard(handler, 'Resource::*', 'X-Ray supports no narrower resource.');
  warnOfNativePackages(handler, bundling);
  acknowledgeLongTimeout(handler);
  addQuotaChecks(handler);
  return handler;
}

/**
 * Suppresses the rule E3717 of CDK's template validation for a timeout above 15 minutes. The rule still enforces that
 * former limit of Lambda, and would stop the synthesis.
 */
function acknowledgeLongTimeout(handler: lambda.Function): void {
  if ((handler.timeout?.toSeconds() ?? 0) <= 900) return;
  const reason = 'A function that is invoked by events may run for 30 minutes.';
  acknowledgeRule(handler, 'E3717', reason, 'CloudFormation-Validate');
}

/** Returns the role for a function in `stack`: the user's role if they have passed one, and otherwise a new role. */
function resolveRole(scope: Construct, role: iam.IRole | undefined, stack: Stack): iam.IRole {
  const assumedBy = new iam.ServicePrincipal('lambda.amazonaws.com');
  if (role === undefined) return new iam.Role(scope, 'FunctionRole', { assumedBy });
  addRoleSizeCheck(role, stack);
  if (!iam.Role.isRole(role) || role.stack === stack) return role;
  // The role is in another stack, and CDK would put our permissions there too. The stacks would then depend on each
  // other, because the permissions name our resources, and our function names the role. So we import the role, which
  // makes CDK put the permissions into our stack.
  return importRole(role, stack);
}

/** Imports a role from another stack of the app into `stack`. All functions of `stack` share one such import. */
function importRole(role: iam.Role, stack: Stack): iam.IRole {
  const id = `Role${Names.uniqueResourceName(role, { maxLength: 32 })}`;
  // Each stack that uses the role needs its own name for the policy. Stacks in two regions can have the same name, so
  // the policy's name also includes the region if it differs from the role's.
  const region = stack.region === role.stack.region ? '' : stack.region;
  const defaultPolicyName = `Lanekeeper${Names.uniqueResourceName(stack, { maxLength: 40 })}${region}`;
  const earlierImport = stack.node.tryFindChild(id) as iam.IRole | undefined;
  if (earlierImport !== undefined) return earlierImport;

  const imported = iam.Role.fromRoleArn(stack, id, role.roleArn, { defaultPolicyName });
  // We overwrite the name that CDK has parsed from the ARN. That name is wrong if the role has a path, as in
  // `role/team/name`, and its ARN is known only at deployment.
  return Object.assign(imported, { roleName: role.roleName });
}

/**
 * Creates a built-in function. The second argument has our defaults for it, which the user can override in
 * `props.functions`. The caller must add the environment variables and permissions that the function's work needs.
 */
export function createBuiltInFunction(
  scope: Construct,
  { id, entry, timeout, memorySize, allowsRecursion }: PlannedFunction,
  props: LanekeeperProps,
): lambda.Function {
  const overrides = props.functions?.[id];
  return createFunction(scope, {
    ...props,
    ...overrides,
    entry,
    timeout: overrides?.timeout ?? Duration.millis(timeout),
    memorySize: overrides?.memorySize ?? memorySize,
    allowsRecursion,
  });
}

/**
 * Invokes a function regularly. Functions with the same `scope` and interval share one EventBridge rule, which can have
 * at most five targets.
 */
export function addSchedule(
  scope: Construct,
  handler: lambda.Function,
  interval: Duration,
): events.Rule {
  const id = `Every${interval.toMinutes()}Minutes`;
  const rule =
    (scope.node.tryFindChild(id) as events.Rule | undefined) ??
    new events.Rule(scope, id, { schedule: events.Schedule.rate(interval) });
  // We add the target and its permission by hand, because CDK's `LambdaFunction` target would put the stack's path into
  // the permission's logical id. That path changes if the user moves the stack into a pipeline's stage, and
  // CloudFormation would then replace the permission.
  rule.addTarget({ bind: () => ({ arn: handler.functionArn }) });
  const principal = new iam.ServicePrincipal('events.amazonaws.com');
  handler.addPermission(id, { principal, sourceArn: rule.ruleArn });
  return rule;
}
