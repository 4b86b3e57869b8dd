// The resources that the company has before it deploys the stacks of test/infra/company-stacks.ts.

import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { buildJobsTableInput } from '../../../lib/tools/dev/emulator/create-resources.ts';
import { arn } from '../../infra/company-stacks.ts';
import type { Account } from './account.ts';

/** Returns the ARN of the table's stream. */
export async function createExistingResources(account: Account): Promise<string | undefined> {
  await account.create('Company', {
    Bucket: { Type: 'AWS::S3::Bucket', Properties: { BucketName: 'shop-files' } },
    Topic: { Type: 'AWS::SNS::Topic', Properties: { TopicName: 'shop.fifo', FifoTopic: true } },
    Bus: { Type: 'AWS::Events::EventBus', Properties: { Name: 'shop' } },
    Copier: describeRole('copier'),
    Shipper: describeRole('shipper'),
    ...describeQueues('copy'),
    ...describeQueues('audit'),
    ...describeQueues('orders'),
    AuditPolicy: describeTopicAccess('audit'),
    AuditDeadPolicy: describeTopicAccess('auditDead'),
  });
  const { TableDescription } = await new DynamoDBClient().send(
    new CreateTableCommand(buildJobsTableInput('shop')),
  );
  return TableDescription?.LatestStreamArn;
}

export function describeRole(RoleName: string): object {
  const trust = {
    Effect: 'Allow',
    Action: 'sts:AssumeRole',
    Principal: { Service: 'lambda.amazonaws.com' },
  };
  return {
    Type: 'AWS::IAM::Role',
    Properties: { RoleName, AssumeRolePolicyDocument: { Statement: [trust] } },
  };
}

function describeQueues(name: string): object {
  const Type = 'AWS::SQS::Queue';
  const shared = { FifoQueue: true, VisibilityTimeout: 360, MessageRetentionPeriod: 14 * 86_400 };
  const RedrivePolicy = {
    deadLetterTargetArn: { 'Fn::GetAtt': [`${name}Dead`, 'Arn'] },
    maxReceiveCount: 1_000,
  };
  return {
    [name]: { Type, Properties: { ...shared, QueueName: `${name}.fifo`, RedrivePolicy } },
    [`${name}Dead`]: { Type, Properties: { ...shared, QueueName: `${name}-dead.fifo` } },
  };
}

function describeTopicAccess(queue: string): object {
  const statement = {
    Effect: 'Allow',
    Principal: { Service: 'sns.amazonaws.com' },
    Action: 'sqs:SendMessage',
    Resource: { 'Fn::GetAtt': [queue, 'Arn'] },
    Condition: { ArnEquals: { 'aws:SourceArn': arn('sns', 'shop.fifo') } },
  };
  return {
    Type: 'AWS::SQS::QueuePolicy',
    Properties: { Queues: [{ Ref: queue }], PolicyDocument: { Statement: [statement] } },
  };
}

/** Returns the ARN of a new KMS key. The emulator refuses messages for a queue whose key doesn't exist. */
export async function createKey(account: Account): Promise<string> {
  await account.create('Keys', { CompanyKey: { Type: 'AWS::KMS::Key' } });
  return arn('kms', `key/${account.physicalIds.get('CompanyKey')}`);
}
