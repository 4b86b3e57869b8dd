import { arn } from '../../infra/company-stacks.ts';
import type { AccessRequest } from '../aws-rules/iam.ts';
import { addJointRequests } from '../aws-rules/port-requests.ts';

/** A line that record-calls.ts wrote. */
export interface SdkCall {
  readonly functionName: string;
  readonly service: string;
  readonly operation: string;
  readonly input: object;
}

/** The operations whose action has another name (service authorization reference). */
const actionNames: Readonly<Record<string, string>> = {
  HeadObject: 'GetObject',
  CreateMultipartUpload: 'PutObject',
  UploadPart: 'PutObject',
  CompleteMultipartUpload: 'PutObject',
  ListObjectsV2: 'ListBucket',
  GetBucketLifecycleConfiguration: 'GetLifecycleConfiguration',
};

/** Returns what IAM is asked to allow for a call. */
export function toAccessRequests(call: SdkCall): readonly AccessRequest[] {
  if (call.operation === 'TransactWriteItems') return splitTransaction(call.input);
  if (call.service === 'DynamoDB') return [toTableRequest(call.operation, call.input)];
  const prefix = call.service === 'EventBridge' ? 'events' : call.service.toLowerCase();
  const name = actionNames[call.operation] ?? call.operation.replace(/Batch$/, '');
  const context = name === 'PutObject' && { context: describeUpload(call) };
  return [{ action: `${prefix}:${name}`, resource: findResource(call.input), ...context }];
}

/** The bucket's policy demands the header of the request that creates an object ("Enforce conditional writes", S3 user guide). */
function describeUpload({ operation, input }: SdkCall): Record<string, string> {
  const { IfNoneMatch } = Object(input);
  const createsObject = ['PutObject', 'CompleteMultipartUpload'].includes(operation);
  return {
    's3:ObjectCreationOperation': String(createsObject),
    ...(IfNoneMatch && { 's3:if-none-match': IfNoneMatch }),
  };
}

function splitTransaction(input: object): readonly AccessRequest[] {
  const items: object[] = Object(input).TransactItems;
  return addJointRequests(
    items.flatMap(Object.entries).map(([kind, item]) => toTableRequest(`${kind}Item`, item)),
  );
}

function toTableRequest(operation: string, input: object): AccessRequest {
  const { TableName, IndexName, Key, Item, KeyConditionExpression, ExpressionAttributeValues } =
    Object(input);
  const key = KeyConditionExpression
    ? ExpressionAttributeValues[KeyConditionExpression.match(/:\w+/)[0]]
    : (Key ?? Item)?.pk;
  const resource = arn('dynamodb', `table/${TableName}${IndexName ? `/index/${IndexName}` : ''}`);
  return { action: `dynamodb:${operation}`, resource, keys: key ? [key.S] : [] };
}

function findResource(input: object): string {
  const { Bucket, Key, QueueUrl, QueueName, SubscriptionArn, UUID, ...rest } = Object(input);
  if (Bucket) return `arn:aws:s3:::${Key ? `${Bucket}/${Key}` : Bucket}`;
  if (QueueUrl ?? QueueName) return toQueueArn(QueueUrl ?? QueueName);
  if (SubscriptionArn) return SubscriptionArn.replace(/:[^:]+$/, '');
  if (UUID) return arn('lambda', `event-source-mapping:${UUID}`);
  return findNamedResource(rest);
}

function findNamedResource(input: object): string {
  const { StackName, AlarmName, FunctionName, TopicArn, Entries } = Object(input);
  if (StackName) return arn('cloudformation', `stack/${StackName}/1`);
  if (AlarmName) return arn('cloudwatch', `alarm:${AlarmName}`);
  if (FunctionName) return toFunctionArn(FunctionName);
  return TopicArn ?? Entries?.[0].EventBusName ?? '*';
}

export const toQueueArn = (url: string): string => arn('sqs', url.replace(/.*\//, ''));

const toFunctionArn = (name: string): string =>
  name.startsWith('arn:') ? name : arn('lambda', `function:${name}`);
