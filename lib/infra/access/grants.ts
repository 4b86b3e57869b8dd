import { aws_iam as iam, type aws_kms as kms, Stack } from 'aws-cdk-lib';
import { Construct, type IConstruct } from 'constructs';
import { formatTemplateValue } from '../template-values.ts';
import { aliasFailure, findAwsManagedAlias, findImportedAlias } from './keys.ts';

/**
 * Grants encrypting and decrypting with a key, if there is one.
 * @throws Failure `setting-invalid` for an imported alias on which the grant would have no effect
 */
export function grantEncryption(grantee: iam.IGrantable, key: kms.IKey | undefined): void {
  if (key === undefined) return;
  const { success } = key.grantEncryptDecrypt(grantee);
  const alias = findImportedAlias(key);
  // CDK can grant the use of an alias only if it was imported by its name, and only with a feature flag.
  const isGranted = alias === undefined || ('aliasName' in key && success);
  if (!isGranted && findAwsManagedAlias(key) === undefined)
    throw aliasFailure(key.node.path, alias);
  for (const action of ['kms:GenerateDataKey*', 'kms:ReEncrypt*'])
    acknowledgeWildcard(grantee, `Action::${action}`, 'These actions are limited to one key.');
}

const networkInterfaceChanges = [
  'ec2:CreateNetworkInterface',
  'ec2:DeleteNetworkInterface',
  'ec2:AssignPrivateIpAddresses',
  'ec2:UnassignPrivateIpAddresses',
] as const;

/** Lets Lambda manage a function's network interfaces, as AWS's policy `AWSLambdaVPCAccessExecutionRole` does. */
export function grantVpcAccess(role: iam.IRole): void {
  const reads = ['ec2:DescribeNetworkInterfaces', 'ec2:DescribeSubnets'];
  allow(role, [...networkInterfaceChanges, ...reads], ['*']);
  acknowledgeWildcard(
    role,
    'Resource::*',
    'Lambda requires these actions on all resources to join a VPC.',
  );
  denyVpcChangesToCode(role);
}

/**
 * Keeps a function's code from changing network interfaces. Unlike Lambda's own requests to EC2, its requests carry
 * `lambda:SourceFunctionArn` ("Giving Lambda functions access to resources in an Amazon VPC", Lambda developer guide).
 */
function denyVpcChangesToCode(role: iam.IRole): void {
  role.addToPrincipalPolicy(
    new iam.PolicyStatement({
      effect: iam.Effect.DENY,
      actions: [...networkInterfaceChanges],
      resources: ['*'],
      conditions: { ArnLike: { 'lambda:SourceFunctionArn': 'arn:*:lambda:*:*:function:*' } },
    }),
  );
}

/**
 * Lets a worker on ECS protect its task from scale-in ("Protect your Amazon ECS tasks from being terminated by scale-in
 * events", ECS developer guide). Its cluster is not known here, so this covers the tasks of the stack's region.
 */
export function grantTaskProtection(grantee: iam.IGrantable, stack: Stack): void {
  if (!mayBeTaskRole(grantee.grantPrincipal)) return;
  const tasksArn = stack.formatArn({ service: 'ecs', resource: 'task', resourceName: '*' });
  allow(grantee, ['ecs:UpdateTaskProtection'], [tasksArn]);
  const reason =
    'Task ids and the cluster are not known in advance. The action covers only scale-in protection.';
  acknowledgeResource(grantee, tasksArn, reason);
}

/** The trust policy of an imported role is unknown, so such a role may belong to a task. */
function mayBeTaskRole(principal: iam.IPrincipal): boolean {
  if (!iam.Role.isRole(principal)) return true;
  const trustPolicy = Stack.of(principal).resolve(principal.assumeRolePolicy);
  return JSON.stringify(trustPolicy).includes('ecs-tasks.');
}

/** CDK moves statements into managed policies when a role's policy is full, but never splits one. Two of these fit. */
const maxResourcesPerStatement = 19;

export function allow(
  grantee: iam.IGrantable,
  actions: string[],
  resourceArns: string[],
  conditions: Record<string, Record<string, unknown>> = {},
): iam.Grant {
  const rest = [...new Set(resourceArns)];
  const first = rest.splice(0, maxResourcesPerStatement);
  const grant = iam.Grant.addToPrincipal({ grantee, actions, resourceArns: first, conditions });
  // A principal without a policy of its own, such as an account, would silently get nothing.
  grant.assertSuccess();
  return rest.length === 0 ? grant : grant.combine(allow(grantee, actions, rest, conditions));
}

/** Returns the statement of a resource's policy that admits an AWS service, such as `sns`. */
export function admitService(
  service: string,
  actions: string[],
  resource: string,
  conditions: iam.Conditions,
): iam.PolicyStatement {
  const principals = [new iam.ServicePrincipal(`${service}.amazonaws.com`)];
  return new iam.PolicyStatement({ principals, actions, resources: [resource], conditions });
}

export function combineGrants(grants: readonly iam.Grant[]): iam.Grant {
  return grants.reduce((all, grant) => all.combine(grant));
}

/** Tells cdk-nag that a wildcard in the grantee's policy is intended. */
export function acknowledgeWildcard(
  grantee: iam.IGrantable,
  wildcard: string,
  reason: string,
): void {
  const role = grantee.grantPrincipal;
  if (Construct.isConstruct(role)) acknowledgeRule(role, `AwsSolutions-IAM5[${wildcard}]`, reason);
}

/**
 * Waits for validation, because only then is it known how the role's template refers to a resource of another stack.
 */
export function acknowledgeResource(grantee: iam.IGrantable, arn: string, reason: string): void {
  const role = grantee.grantPrincipal;
  if (!Construct.isConstruct(role)) return;
  role.node.addValidation({
    validate() {
      acknowledgeWildcard(grantee, formatNagResource(role, arn), reason);
      return [];
    },
  });
}

/** Formats an ARN as the findings of cdk-nag do. */
function formatNagResource(scope: IConstruct, arn: string): string {
  const text = formatTemplateValue(Stack.of(scope).resolve(arn), (logicalId, attribute) =>
    attribute === undefined ? `<${logicalId}>` : `<${logicalId}.${attribute}>`,
  );
  return `Resource::${text}`;
}

/** Records the same metadata as `Validations.acknowledge`, which the oldest CDK that lanekeeper supports lacks. */
export function acknowledgeRule(
  scope: IConstruct,
  id: string,
  reason: string,
  plugin = 'Annotation',
): void {
  scope.node.addMetadata('aws:cdk:acknowledged-rules', { [`${plugin}::${id}`]: reason });
}
