import { aws_lambda as lambda, Stack } from 'aws-cdk-lib';
import { expect, it } from 'vitest';
import { readOperatorPolicies } from '../../project/aws-rules/operator.ts';
import { arn, env } from '../company-stacks.ts';
import { createApp, createLanekeeper, defineEmptyJob, toTemplate } from '../stacks.ts';

const suffix = '-1A2B3C4D5E6F';

/** CloudFormation shortens the names of the stack and the resource to equal shares of what a service allows. */
function generateName(stack: string, id: string, maxLength: number): string {
  const room = maxLength - suffix.length - 1;
  const start = stack.slice(0, Math.max(Math.floor(room / 2), room - id.length));
  return `${start}-${id.slice(0, room - start.length)}${suffix}`;
}

/** Returns each ARN that an operator uses, with an action that the policies must allow on it. */
function listRequests(stack: string): (readonly [action: string, arn: string])[] {
  const scope = new Stack(createApp(), stack, { env });
  createLanekeeper({ monitoring: false }, scope);
  const list = (type: string) => Object.entries(template.findResources(`AWS::${type}`));
  const template = toTemplate(scope);
  const toQueueArn = (id: string) => arn('sqs', `${generateName(stack, id, 75)}.fifo`);
  return [
    ...list('DynamoDB::Table').flatMap(([id, { Properties }]) => {
      const table = arn('dynamodb', `table/${generateName(stack, id, 255)}`);
      const indexes: { IndexName: string }[] = Properties.GlobalSecondaryIndexes ?? [];
      return [
        ['dynamodb:UpdateItem', table] as const,
        ...indexes.map(
          ({ IndexName }) => ['dynamodb:Query', `${table}/index/${IndexName}`] as const,
        ),
      ];
    }),
    ...list('S3::Bucket').map(([id]) => {
      const bucket = generateName(stack, id, 63).toLowerCase();
      return ['s3:PutObject', `arn:aws:s3:::${bucket}/inputs/a`] as const;
    }),
    ...list('SQS::Queue').map(([id]) => {
      const action = id.includes('Dead') ? 'sqs:DeleteMessage' : 'sqs:ChangeMessageVisibility';
      return [action, toQueueArn(id)] as const;
    }),
    ...list('SNS::Topic').map(
      ([, { Properties }]) => ['sns:Publish', arn('sns', Properties.TopicName)] as const,
    ),
    ...list('Logs::LogGroup').map(([id]) => {
      const name = generateName(stack, id, 512);
      return ['logs:FilterLogEvents', arn('logs', `log-group:${name}:*`)] as const;
    }),
    ...list('Lambda::Function').flatMap(([id]) => listFunctionRequests(stack, id)),
  ];
}

function listFunctionRequests(stack: string, id: string) {
  const resource = arn('lambda', `function:${generateName(stack, id, 64)}`);
  return ['UpdateEventSourceMapping', 'GetFunctionConfiguration', 'GetFunctionRecursionConfig'].map(
    (action) => [`lambda:${action}`, resource] as const,
  );
}

function isAllowed(stack: string, [action, resource]: readonly [string, string]): boolean {
  const { toLook, toAct, toCheck } = readOperatorPolicies({ stack });
  return [...toLook, ...toAct, ...toCheck].some(({ Action, Resource, Condition }) => {
    const pattern = String(Condition?.['ArnLike']?.['lambda:FunctionArn'] ?? Resource);
    return (
      Action.includes(action) && new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(resource)
    );
  });
}

it("matches all resources of a stack with the operator's policies, and none of a stack with a similar name", () => {
  const stacks = [
    'my-shop',
    'myshop',
    'my-shop-prod',
    'my-shop-lanekeeper',
    'My-Long-Shop-Of-24-Chars',
  ];
  const requests = new Map(stacks.map((stack) => [stack, listRequests(stack)]));

  for (const [owner, own] of requests) {
    expect(own).toContainEqual(['dynamodb:Query', expect.stringMatching(/index\/errors$/)]);
    expect(own).toContainEqual(['sns:Publish', expect.stringMatching(/Events\.fifo$/)]);
    for (const stack of stacks)
      expect(own.filter((request) => isAllowed(stack, request))).toEqual(
        stack === owner ? own : [],
      );
  }
});

it("matches the functions of nested stacks if the stack's name has up to 14 characters", () => {
  const stack = 'My-Shop-Of-14c';
  const scope = new Stack(createApp(), stack, { env });
  const jobs = Array.from({ length: 31 }, (_, index) => defineEmptyJob(`job-${index}`));
  createLanekeeper({ jobs, consumers: [], monitoring: false }, scope);

  const requests = scope.node.findAll().flatMap((construct) => {
    if (!(construct instanceof lambda.CfnFunction)) return [];
    const nested = construct.stack;
    if (nested.nestedStackResource === undefined) return [];
    const name = generateName(stack, scope.getLogicalId(nested.nestedStackResource), 128);
    return listFunctionRequests(name, nested.getLogicalId(construct));
  });

  expect(requests).toHaveLength(3 * jobs.length);
  expect(requests.filter((request) => !isAllowed(stack, request))).toEqual([]);
  expect(requests.filter((request) => isAllowed('My-Shop', request))).toEqual([]);
});
