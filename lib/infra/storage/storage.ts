/*
 * Creates lanekeeper's own storage with CDK: the DynamoDB table of jobs, the table that tracks queue messages, and the
 * S3 bucket for the jobs' large inputs and files.
 */

import {
  CfnResource,
  Duration,
  aws_dynamodb as dynamodb,
  aws_iam as iam,
  type aws_lambda as lambda,
  aws_logs as logs,
  RemovalPolicy,
  Stack,
  aws_s3 as s3,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { readEmulator } from '../../aws/emulators.ts';
import { fatal } from '../../core/failures/failure.ts';
import { listJobIndexes } from '../../core/resources/table-rules.ts';
import { tables } from '../../core/stored/names.ts';
import { acknowledgeRule } from '../access/grants.ts';
import type { SharedProps } from '../props.ts';
import { guardTable } from './table-guard.ts';

const { STRING, NUMBER } = dynamodb.AttributeType;

const keysAndTtl = {
  partitionKey: { name: 'pk', type: STRING },
  sortKey: { name: 'sk', type: STRING },
  timeToLiveAttribute: 'ttl',
} as const;

export function createJobsTable(
  scope: Construct,
  props: SharedProps,
  hasTenants: boolean,
): dynamodb.Table {
  const stream = dynamodb.StreamViewType.NEW_IMAGE;
  const table = new dynamodb.Table(scope, 'Jobs', {
    ...getTableProps(props),
    ...keysAndTtl,
    stream,
  });
  // Each index gets only the attributes that it needs (`projects`). If it had a copy of the whole row, every write of a
  // job's step or progress would be billed a second time for the index.
  for (const { index, key, sortKeyType, projects } of listJobIndexes(hasTenants))
    table.addGlobalSecondaryIndex({
      indexName: index,
      partitionKey: { name: key.pk, type: STRING },
      sortKey: { name: key.sk, type: sortKeyType === 'N' ? NUMBER : STRING },
      ...(projects.length === 0
        ? { projectionType: dynamodb.ProjectionType.KEYS_ONLY }
        : { projectionType: dynamodb.ProjectionType.INCLUDE, nonKeyAttributes: [...projects] }),
    });
  guardBuiltInTable(scope, table, tables.jobs, props);
  return table;
}

/** Every `Lanekeeper` has this table, so its guard also keeps a new construct from replacing the bucket. */
export function createMessagesTable(scope: Construct, props: SharedProps): dynamodb.Table {
  const table = new dynamodb.Table(scope, 'Messages', { ...getTableProps(props), ...keysAndTtl });
  guardBuiltInTable(scope, table, tables.messages, props);
  return table;
}

/** @param scope - the construct that groups the built-in tables, directly below the `Lanekeeper` */
function guardBuiltInTable(
  scope: Construct,
  table: dynamodb.Table,
  name: string,
  props: SharedProps,
): void {
  guardTable(scope.node.scope ?? scope, { table, name, keys: keysAndTtl }, props);
}

/** Returns the settings of every table that lanekeeper creates, including the tables that the user defines. */
export function getTableProps(props: SharedProps): Partial<dynamodb.TableProps> {
  const { encryptionKey, removalPolicy = RemovalPolicy.RETAIN } = props;
  return {
    billingMode: dynamodb.BillingMode.PAY_PER_REQUEST,
    pointInTimeRecoverySpecification: { pointInTimeRecoveryEnabled: true },
    removalPolicy,
    deletionProtection: removalPolicy !== RemovalPolicy.DESTROY,
    ...(encryptionKey && { encryptionKey }),
  };
}

/** Creates the bucket for inputs and results. Its objects never expire and can't be overwritten. */
export function createResultBucket(scope: Construct, id: string, props: SharedProps): s3.IBucket {
  const bucket = new s3.Bucket(
    new Construct(scope, id),
    'Bucket',
    getBucketProps(props),
  ) as s3.IBucket;
  // Tells cdk-nag, a linter for CDK apps, why the bucket has no access logs.
  acknowledgeRule(
    bucket,
    'AwsSolutions-S1',
    'Server access logs are best effort. To audit reads, turn on CloudTrail data events.',
  );
  if (props.removalPolicy === RemovalPolicy.DESTROY) addAutoDeleteLogGroup(Stack.of(bucket));
  denyToAll(bucket, {
    // Require the header `If-None-Match` on uploads. With that header, S3 rejects a key that already exists.
    sid: 'NothingIsOverwritten',
    actions: ['s3:PutObject'],
    resources: [bucket.arnForObjects('*')],
    conditions: {
      Null: { 's3:if-none-match': 'true' },
      // Apply this only to the request that creates the object, because the parts of a multipart upload can't carry the
      // header (S3 user guide, "Enforce conditional writes").
      Bool: { 's3:ObjectCreationOperation': 'true' },
    },
  });
  return bucket;
}

function getBucketProps(props: SharedProps): s3.BucketProps {
  const { encryptionKey, removalPolicy = RemovalPolicy.RETAIN } = props;
  // The stack may be deployed to an emulator of AWS, either LocalStack or MiniStack. For AWS, this is `undefined`.
  const emulator = readEmulator();
  return {
    blockPublicAccess: s3.BlockPublicAccess.BLOCK_ALL,
    enforceSSL: true,
    // CDK empties a bucket with a Lambda function before deleting it, but that function runs on neither emulator, so we
    // use it only on AWS. MiniStack can delete a bucket that still has objects. LocalStack can't, so there we keep the
    // bucket.
    removalPolicy: emulator === 'localstack' ? RemovalPolicy.RETAIN : removalPolicy,
    autoDeleteObjects: removalPolicy === RemovalPolicy.DESTROY && emulator === undefined,
    encryption: encryptionKey ? s3.BucketEncryption.KMS : s3.BucketEncryption.S3_MANAGED,
    ...(encryptionKey && { encryptionKey, bucketKeyEnabled: true }),
    versioned: true,
    lifecycleRules: [
      { abortIncompleteMultipartUploadAfter: Duration.days(2) },
      // lanekeeper deletes uploads that no job needs. An operator can still inspect a deleted file for 30 days.
      { noncurrentVersionExpiration: Duration.days(30), expiredObjectDeleteMarker: true },
    ],
  };
}

/**
 * Adds a log group for the Lambda function that CDK creates for `autoDeleteObjects`. Otherwise Lambda would create its
 * own log group, which would stay after the stack is deleted.
 */
function addAutoDeleteLogGroup(stack: Stack): void {
  const provider = stack.node.tryFindChild('Custom::S3AutoDeleteObjectsCustomResourceProvider');
  const handler = provider?.node.tryFindChild('Handler');
  // Do nothing if the stack has no such function, or if we have already added the log group for another bucket.
  if (!provider || !CfnResource.isCfnResource(handler) || provider.node.tryFindChild('Logs'))
    return;
  const { logGroupName } = new logs.LogGroup(provider, 'Logs', {
    retention: logs.RetentionDays.ONE_MONTH,
    removalPolicy: RemovalPolicy.DESTROY,
  });
  handler.addPropertyOverride('LoggingConfig.LogGroup', logGroupName);
}

/**
 * Denies deleting inputs and results to everyone but `cleanup`, our function that deletes what has expired or is
 * unused.
 */
export function restrictDeletes(
  bucket: s3.IBucket,
  cleanup: lambda.Function,
  props: SharedProps,
): void {
  if (cleanup.role === undefined)
    throw fatal(
      'role-missing',
      'the built-in Lambda function "cleanup" has no IAM role. This is a bug in lanekeeper, so please report it',
    );
  // If the bucket is destroyed with its stack, CDK empties it by deleting object versions, so we must not deny that.
  const isTemporary = props.removalPolicy === RemovalPolicy.DESTROY;
  denyToAll(bucket, {
    sid: 'OnlyTheCleanupDeletes',
    actions: isTemporary ? ['s3:DeleteObject'] : ['s3:DeleteObject', 's3:DeleteObjectVersion'],
    resources: [bucket.arnForObjects('inputs/*'), bucket.arnForObjects('results/*')],
    conditions: { ArnNotEquals: { 'aws:PrincipalArn': cleanup.role.roleArn } },
  });
}

export function denyToAll(bucket: s3.IBucket, statement: iam.PolicyStatementProps): void {
  const denial = { effect: iam.Effect.DENY, principals: [new iam.AnyPrincipal()] };
  bucket.addToResourcePolicy(new iam.PolicyStatement({ ...denial, ...statement }));
}
