/*
 * Fails the synthesis with advice if a stack would exceed a quota of CloudFormation, Lambda or IAM. The checks run at
 * synthesis instead of in our constructors, so that they also see what the app adds after it has created our
 * constructs.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  attachCustomSynthesis,
  CfnResource,
  aws_iam as iam,
  type aws_lambda as lambda,
  Stack,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { assertRules } from '../../core/resources/queue-limits.ts';
import { toFields } from '../../core/values/fields.ts';
import { countBytes, mapValues } from '../../core/values/json.ts';
import { formatTemplateValue, readEnvironment } from '../template-values.ts';

/** From "Understand CloudFormation quotas" and "Lambda quotas". None can be raised. */
const maxResources = 500;
const maxTemplateBytes = 1_000_000;
const maxParametersOrOutputs = 200;
const maxEnvironmentBytes = 4_096;

/** For all inline policies of a role together ("IAM and AWS STS quotas"). */
const maxInlinePolicyLength = 10_240;

/**
 * The placeholder for a name or an address that is known only at deployment. Most real values are longer, so our
 * estimate of the environment's size is on the low side, and we don't refuse a function that Lambda would accept.
 */
const unknownValue = 'x'.repeat(36);

/** Fails the synthesis if AWS would refuse the function's environment, or the template of its stack. */
export function addQuotaChecks(handler: lambda.Function): void {
  const stack = Stack.of(handler);
  addCheckOnce(handler, () => checkEnvironmentSize(handler));
  addCheckOnce(stack, () => checkResourceCount(stack));
  addTemplateCheck(stack);
}

/**
 * Checks the template's size and its numbers of parameters and outputs, for which CDK gives at most a warning.
 *
 * The check reads the template's file. CDK writes that file only after it has synthesized the stack's children, so a
 * child of the stack would run too early. We therefore attach the check to a new construct beside the stack, which CDK
 * synthesizes after the stack.
 */
function addTemplateCheck(stack: Stack): void {
  const { scope, addr, path } = stack.node;
  const id = `LanekeeperQuotas${addr}`;
  if (scope === undefined || scope.node.tryFindChild(id) !== undefined) return;
  attachCustomSynthesis(new Construct(scope, id), {
    onSynthesize: ({ outdir }) =>
      checkTemplate(readFileSync(join(outdir, stack.templateFile)), path),
  });
}

const splitAdvice =
  "Give small jobs a sharedQueue, or move resources that hold no data to another stack, such as your own alarms. A move replaces the resource, so don't move a queue, a table, a bucket, a topic, a subscription or a KMS key";

function checkTemplate(file: Buffer, stackPath: string): void {
  const template = JSON.parse(file.toString());
  const fitsUnindented = countBytes(JSON.stringify(template)) <= maxTemplateBytes;
  const advice = fitsUnindented
    ? 'Give the Stack the prop suppressTemplateIndentation: true'
    : splitAdvice;
  const countRules = ['Parameters', 'Outputs'].map((section) => {
    const { length } = Object.keys(template[section] ?? {});
    return {
      holds: length <= maxParametersOrOutputs,
      message: `the template has ${length} ${section.toLowerCase()}, but CloudFormation allows ${maxParametersOrOutputs}. ${splitAdvice}`,
    };
  });
  const sizeRule = {
    holds: file.length <= maxTemplateBytes,
    message: `the template has ${file.length} bytes, but CloudFormation allows ${maxTemplateBytes}. ${advice}`,
  };
  assertRules([sizeRule, ...countRules], stackPath);
}

/** Fails the synthesis if the inline policies that a stack adds to the user's role are too large together. */
export function addRoleSizeCheck(role: iam.IRole, stack: Stack): void {
  addCheckOnce(role, () => {
    const length = estimatePolicyLength(listInlinePolicyDocuments(role, stack));
    if (length <= maxInlinePolicyLength) return [];
    return [
      `the role's inline policies will have about ${length} characters, but IAM allows ${maxInlinePolicyLength}. Use the role for fewer functions or queues, or import it with mutable: false and write its policies yourself`,
    ];
  });
}

function listInlinePolicyDocuments(role: iam.IRole, stack: Stack): unknown[] {
  // A role's name may be a reference such as `{ Ref: … }`, so we compare the names as they appear in the template.
  const toJson = (value: unknown) => JSON.stringify(stack.resolve(value) ?? []);
  const isAttachedToRole = (policy: iam.CfnPolicy) =>
    toJson(policy.roles).includes(toJson(role.roleName));
  return listStackResources(stack).flatMap((resource) =>
    resource instanceof iam.CfnPolicy && isAttachedToRole(resource)
      ? stack.resolve(resource.policyDocument)
      : [],
  );
}

/**
 * Estimates the length of policies after CloudFormation has filled in their references. We count 8 characters for a
 * pseudo parameter such as `AWS::Region`, and 100 for any other reference. Generated ARNs have 100 characters or more,
 * so the estimate is low rather than high.
 */
function estimatePolicyLength(documents: readonly unknown[]): number {
  const toPlaceholder = (id?: string) => 'x'.repeat(id?.startsWith('AWS::') ? 8 : 100);
  const json = JSON.stringify(documents, (_, value) =>
    isIntrinsicFunction(value) ? formatTemplateValue(value, toPlaceholder) : value,
  );
  return json.length;
}

/** Whether a value of a template is an object such as `{ Ref: … }` or `{ 'Fn::Join': … }`. */
function isIntrinsicFunction(value: unknown): boolean {
  return /^(Ref$|Fn::)/.test(Object.keys(toFields(value)).join());
}

/** Adds a validation to `scope`, unless an earlier call has done so. Many functions can share a stack or a role. */
function addCheckOnce(scope: Construct, validate: () => string[]): void {
  const id = 'LanekeeperQuotas';
  if (scope.node.tryFindChild(id) === undefined)
    new Construct(scope, id).node.addValidation({ validate });
}

/** CDK also refuses a stack with too many resources, but its error doesn't say how to reduce their number. */
function checkResourceCount(stack: Stack): string[] {
  const { length } = listStackResources(stack);
  if (length <= maxResources) return [];
  return [
    `the stack has ${length} resources, but CloudFormation allows ${maxResources}. ${splitAdvice}`,
  ];
}

/** Measures the variables as one JSON object, which is what Lambda's own error quotes as "String measured". */
function checkEnvironmentSize(handler: lambda.Function): string[] {
  const variables = mapValues(readEnvironment(handler), (value) =>
    formatTemplateValue(value, () => unknownValue),
  );
  const bytes = countBytes(JSON.stringify(variables));
  if (bytes <= maxEnvironmentBytes) return [];
  const [largest] = Object.entries(variables).reduce((a, b) =>
    a[1].length >= b[1].length ? a : b,
  );
  return [
    `the environment variables will have ${bytes} bytes or more, but Lambda allows ${maxEnvironmentBytes}. The largest is ${largest}. Shorten your own variables, or list fewer tables`,
  ];
}

function listStackResources(stack: Stack): CfnResource[] {
  const resources = stack.node.findAll().filter(CfnResource.isCfnResource);
  return resources.filter((resource) => resource.stack === stack);
}
