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
import { jobIndexes } from '../../core/resources/resources.ts';
import { acknowledgeRule } from '../access/grants.ts';
import type { SharedProps } from '../props.ts';

const { STRING, NUMBER } = dynamodb.AttributeType;

const ownKeys = {
  partitionKey: { name: 'pk', type: STRING },
  sortKey: { name: 'sk', type: STRING },
  timeToLiveAttribute: 'ttl',
} as const;

export function createJobsTable(scope: Construct, props: SharedProps): dynamodb.Table {
  const stream = dynamodb.StreamViewType.NEW_IMAGE;
  const table = new dynamodb.Table(scope, 'Jobs', { ...getTableProps(props), ...ownKeys, stream });
  // With a copy of the whole row in an index, every step and progress note of a job would be billed again.
  for (const { index, key, sortKeyType, projects } of jobIndexes)
    table.addGlobalSecondaryIndex({
      indexName: index,
      partitionKey: { name: key.pk, type: STRING },
      sortKey: { name: key.sk, type: sortKeyType === 'N' ? NUMBER : STRING },
      ...(projects.length === 0
        ? { projectionType: dynamodb.ProjectionType.KEYS_ONLY }
        : { projectionType: dynamodb.ProjectionType.INCLUDE, nonKeyAttributes: [...projects] }),
    });
  return table;
}

export function createMessagesTable(scope: Construct, props: SharedProps): dynamodb.Table {
  return new dynamodb.Table(scope, 'Messages', { ...getTableProps(props), ...ownKeys });
}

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
  acknowledgeRule(
    bucket,
    'AwsSolutions-S1',
    'Server access logs are best effort. To audit reads, turn on CloudTrail data events.',
  );
  if (props.removalPolicy === RemovalPolicy.DESTROY) addCleanupLogGroup(Stack.of(bucket));
  denyToAll(bucket, {
    sid: 'NothingIsOverwritten',
    actions: ['s3:PutObject'],
    resources: [bucket.arnForObjects('*')],
    conditions: {
      Null: { 's3:if-none-match': 'true' },
      // The parts of a multipart upload can't carry the header (S3 user guide, "Enforce conditional writes").
      Bool: { 's3:ObjectCreationOperation': 'true' },
    },
  });
  return bucket;
}

function getBucketProps(props: SharedProps): s3.BucketProps {
  const { encryptionKey, removalPolicy = RemovalPolicy.RETAIN } = props;
  const emulator = readEmulator();
  return {
    blockPublicAccess: s3.BlockPublicAccess.BLOCK_ALL,
    enforceSSL: true,
    // CDK's function that empties a bucket runs on neither emulator, and only MiniStack deletes a bucket with objects.
    removalPolicy: emulator === 'localstack' ? RemovalPolicy.RETAIN : removalPolicy,
    autoDeleteObjects: removalPolicy === RemovalPolicy.DESTROY && emulator === undefined,
    encryption: encryptionKey ? s3.BucketEncryption.KMS : s3.BucketEncryption.S3_MANAGED,
    ...(encryptionKey && { encryptionKey, bucketKeyEnabled: true }),
    versioned: true,
    lifecycleRules: [
      { abortIncompleteMultipartUploadAfter: Duration.days(2) },
      // An operator can still inspect a deleted orphan for this long.
      { noncurrentVersionExpiration: Duration.days(30), expiredObjectDeleteMarker: true },
    ],
  };
}

/**
 * CDK empties a stack's buckets with a function. Without this log group, Lambda creates one that outlives the stack.
 */
function addCleanupLogGroup(stack: Stack): void {
  const provider = stack.node.tryFindChild('Custom::S3AutoDeleteObjectsCustomResourceProvider');
  const handler = provider?.node.tryFindChild('Handler');
  if (!provider || !CfnResource.isCfnResource(handler) || provider.node.tryFindChild('Logs'))
    return;
  const { logGroupName } = new logs.LogGroup(provider, 'Logs', {
    retention: logs.RetentionDays.ONE_MONTH,
    removalPolicy: RemovalPolicy.DESTROY,
  });
  handler.addPropertyOverride('LoggingConfig.LogGroup', logGroupName);
}

/** Lets only the cleanup delete inputs and results. */
export function restrictDeletes(
  bucket: s3.IBucket,
  cleanup: lambda.Function,
  props: SharedProps,
): void {
  if (cleanup.role === undefined)
    throw fatal('role-missing', 'the cleanup function has no IAM role');
  // CDK deletes object versions to empty a bucket that is destroyed with its stack.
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
