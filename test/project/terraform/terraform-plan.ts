/*
 * Translates a plan of OpenTofu into a CloudFormation template with short logical ids.
 * An argument is compared only if `converters` reads it, so add a line there when the example gets a new one.
 */
import { globSync, readFileSync } from 'node:fs';
import type { Resource, Template, Untyped } from './facts.ts';

export interface PlannedResource {
  readonly address: string;
  readonly type: string;
  readonly name: string;
  readonly index?: string;
  readonly values: Untyped;
}

export function listResources({ resources = [], child_modules = [] }: Untyped): PlannedResource[] {
  return [
    ...resources.filter(({ mode }: Untyped) => mode === 'managed'),
    ...child_modules.flatMap(listResources),
  ];
}

export function convertPlan(planned: readonly PlannedResource[]): Template {
  const references = new Map(planned.flatMap(listReferences));
  const longestFirst = [...references.keys()].sort((a, b) => b.length - a.length);
  const pattern = new RegExp(
    longestFirst.map((text) => text.replace(/[.*]/g, '\\$&')).join('|'),
    'g',
  );
  const Resources: Record<string, Resource> = {};
  for (const resource of planned) {
    const [type, convert] = converters[resource.type] ?? [];
    if (convert === undefined)
      throw new Error(`Add ${resource.type} to converters in ${import.meta.filename}`);
    const values = JSON.parse(
      JSON.stringify(resource.values).replace(pattern, (text) => references.get(text) ?? text),
    );
    // Some settings of a bucket or a function, and the targets of a rule are resources of their own in Terraform.
    const parent = {
      'S3::Bucket': values.bucket,
      'Events::Rule': values.rule,
      'Lambda::Function': values.function_name,
    }[type ?? ''];
    const id = parent?.slice(1, -1) ?? getLogicalId(resource);
    const earlier = Resources[id]?.Properties ?? {};
    Resources[id] = {
      Type: `AWS::${type}`,
      Properties: { ...earlier, ...convert(values, earlier) },
    };
  }
  return { Resources };
}

/** Names the address of a subject, and the files of the blocks along it. */
export function locateSubject(planned: readonly PlannedResource[], subject: string): string {
  const resource = planned.find((other) => getLogicalId(other) === subject);
  if (resource === undefined) return 'infra/terraform/modules/lanekeeper';
  const modules = resource.address.match(/(?<=module\.)(?!lanekeeper)\w+/g) ?? [];
  const headers = [
    ...modules.map((name) => `module "${name}"`),
    `resource "${resource.type}" "${resource.name}"`,
  ];
  const files = globSync('infra/terraform/**/*.tf');
  const paths = headers.map((header) =>
    files.find((file) => readFileSync(file, 'utf8').includes(header)),
  );
  return `${resource.address} (${[...new Set(paths)].join(' → ')})`;
}

/** For the types that others refer to: the end of the logical id, and the attribute that `Ref` returns. */
const namedTypes: Readonly<Record<string, readonly [suffix: string, ref?: string]>> = {
  aws_cloudwatch_event_rule: ['Rule', 'name'],
  aws_cloudwatch_log_group: ['Logs', 'name'],
  aws_dynamodb_table: ['Table', 'name'],
  aws_iam_role: ['Role', 'name'],
  aws_lambda_event_source_mapping: ['Mapping', 'uuid'],
  aws_lambda_function: ['Function', 'function_name'],
  aws_s3_bucket: ['Bucket', 'bucket'],
  aws_sns_topic: ['Topic', 'arn'],
  aws_sqs_queue: ['Queue', 'url'],
};

function getLogicalId({ address, type, name, index }: PlannedResource): string {
  const [suffix] = namedTypes[type] ?? [];
  if (suffix === undefined) return address;
  const [, module, key] = /module\.(?!lanekeeper)(\w+)(?:\["(.+?)"\])?/.exec(address) ?? [];
  return (
    toPascalCase(
      (key ?? module ?? index ?? name).replace(/^(job|consumer|queue)-(lanekeeper-)?/, ''),
    ) + (name === 'dead_letters' ? 'DeadLetters' : suffix)
  );
}

/** Pairs the names and ARNs that the emulator has assigned with their references. */
function listReferences(resource: PlannedResource): [string, string][] {
  const { type, values } = resource;
  const [suffix, ref = ''] = namedTypes[type] ?? [];
  if (suffix === undefined) return [];
  const id = getLogicalId(resource);
  const pairs: [string, string][] = [
    [
      suffix === 'Logs' ? `${values.arn}:*` : values.arn,
      suffix === 'Mapping' ? `<${id}.EventSourceMappingArn>` : `<${id}.Arn>`,
    ],
    [values.stream_arn, `<${id}.StreamArn>`],
    [values.name, `<${id}.${suffix}Name>`],
    [values[ref], `<${id}>`],
  ];
  return pairs.filter(([text]) => text);
}

type Converter = readonly [type: string, convert: (values: Untyped, earlier: Untyped) => object];

const converters: Readonly<Record<string, Converter>> = {
  aws_cloudwatch_event_rule: [
    'Events::Rule',
    (rule) => pick(rule, 'schedule_expression event_pattern state'),
  ],
  aws_cloudwatch_event_target: [
    'Events::Rule',
    (target, { Targets = [] }) => {
      const SqsParameters = pickBlock(target.sqs_target, 'message_group_id');
      return { Targets: [...Targets, { ...pick(target, 'arn input'), SqsParameters }] };
    },
  ],
  aws_cloudwatch_log_group: ['Logs::LogGroup', (group) => pick(group, 'retention_in_days')],
  aws_cloudwatch_metric_alarm: ['CloudWatch::Alarm', convertAlarm],
  aws_dynamodb_table: ['DynamoDB::Table', convertTable],
  aws_iam_role: [
    'IAM::Role',
    (role) => ({
      AssumeRolePolicyDocument: role.assume_role_policy,
      ...pick(role, 'managed_policy_arns'),
    }),
  ],
  aws_iam_role_policy: [
    'IAM::Policy',
    ({ role, policy }) => ({ Roles: role, PolicyDocument: policy }),
  ],
  aws_lambda_event_source_mapping: ['Lambda::EventSourceMapping', convertMapping],
  aws_lambda_function: ['Lambda::Function', convertFunction],
  aws_lambda_function_recursion_config: [
    'Lambda::Function',
    (config) => pick(config, 'recursive_loop'),
  ],
  aws_lambda_permission: [
    'Lambda::Permission',
    (permission) => pick(permission, 'function_name action principal source_arn'),
  ],
  aws_s3_bucket: ['S3::Bucket', () => ({})],
  aws_s3_bucket_lifecycle_configuration: [
    'S3::Bucket',
    ({ rule }) => ({ LifecycleConfiguration: { Rules: rule.map(convertLifecycleRule) } }),
  ],
  aws_s3_bucket_policy: [
    'S3::BucketPolicy',
    ({ bucket, policy }) => ({ Bucket: bucket, PolicyDocument: policy }),
  ],
  aws_s3_bucket_public_access_block: [
    'S3::Bucket',
    (block) => ({
      PublicAccessBlockConfiguration: pick(
        block,
        'block_public_acls block_public_policy ignore_public_acls restrict_public_buckets',
      ),
    }),
  ],
  aws_s3_bucket_server_side_encryption_configuration: ['S3::Bucket', convertEncryption],
  aws_s3_bucket_versioning: [
    'S3::Bucket',
    (bucket) => ({ VersioningConfiguration: pickBlock(bucket.versioning_configuration, 'status') }),
  ],
  aws_sns_topic: [
    'SNS::Topic',
    (topic) =>
      pick(topic, 'fifo_topic fifo_throughput_scope content_based_deduplication kms_master_key_id'),
  ],
  aws_sns_topic_policy: [
    'SNS::TopicPolicy',
    ({ arn, policy }) => ({ Topics: arn, PolicyDocument: policy }),
  ],
  aws_sns_topic_subscription: [
    'SNS::Subscription',
    (subscription) =>
      pick(
        subscription,
        'topic_arn protocol endpoint raw_message_delivery redrive_policy filter_policy',
      ),
  ],
  aws_sqs_queue: ['SQS::Queue', convertQueue],
  aws_sqs_queue_policy: [
    'SQS::QueuePolicy',
    ({ queue_url, policy }) => ({ Queues: queue_url, PolicyDocument: policy }),
  ],
};

function convertAlarm(alarm: Untyped): object {
  const convertMetric = (metric: Untyped) => ({
    ...pick(metric, 'namespace metric_name'),
    Dimensions: Object.entries(metric.dimensions ?? {}).map(([Name, Value]) => ({ Name, Value })),
  });
  return {
    ...pick(alarm, 'alarm_name alarm_description alarm_actions comparison_operator threshold'),
    ...pick(alarm, 'evaluation_periods datapoints_to_alarm treat_missing_data'),
    OKActions: alarm.ok_actions,
    Metrics: alarm.metric_query.map(({ metric: [metric], ...query }: Untyped) => ({
      ...pick(query, 'id expression return_data'),
      MetricStat: metric && { ...pick(metric, 'period stat'), Metric: convertMetric(metric) },
    })),
  };
}

function convertTable(table: Untyped): object {
  return {
    ...pick(table, 'billing_mode deletion_protection_enabled'),
    AttributeDefinitions: table.attribute.map(({ name, type }: Untyped) => ({
      AttributeName: name,
      AttributeType: type,
    })),
    KeySchema: [
      { AttributeName: table.hash_key, KeyType: 'HASH' },
      ...(table.range_key ? [{ AttributeName: table.range_key, KeyType: 'RANGE' }] : []),
    ],
    GlobalSecondaryIndexes: table.global_secondary_index.map((index: Untyped) => ({
      IndexName: index.name,
      KeySchema: index.key_schema.map((key: Untyped) => pick(key, 'attribute_name key_type')),
      Projection: pick(
        index,
        index.non_key_attributes?.length ? 'projection_type non_key_attributes' : 'projection_type',
      ),
    })),
    PointInTimeRecoverySpecification: {
      PointInTimeRecoveryEnabled: table.point_in_time_recovery[0]?.enabled,
    },
    StreamSpecification: pick(table, 'stream_view_type'),
    TimeToLiveSpecification: pick(
      table.ttl.find(({ enabled }: Untyped) => enabled),
      'attribute_name enabled',
    ),
  };
}

function convertMapping(mapping: Untyped): object {
  return {
    ...pick(mapping, 'event_source_arn function_response_types starting_position'),
    ...pick(mapping, 'batch_size maximum_batching_window_in_seconds parallelization_factor'),
    ...pick(
      mapping,
      'bisect_batch_on_function_error maximum_record_age_in_seconds maximum_retry_attempts',
    ),
    ...(!mapping.enabled && { Enabled: false }),
    FunctionName: mapping.function_name.replace('.Arn', ''),
    ScalingConfig: pickBlock(mapping.scaling_config, 'maximum_concurrency'),
    FilterCriteria: {
      Filters: mapping.filter_criteria[0]?.filter.map((filter: Untyped) => pick(filter, 'pattern')),
    },
  };
}

function convertFunction(handler: Untyped): object {
  return {
    ...pick(handler, 'role handler timeout memory_size reserved_concurrent_executions'),
    // This is the one known difference from the CDK, because version 6.46 of the provider refuses Node.js 26.
    Runtime: handler.runtime === 'nodejs24.x' ? 'nodejs26.x' : handler.runtime,
    Environment: pickBlock(handler.environment, 'variables'),
    LoggingConfig: pickBlock(handler.logging_config, 'log_group'),
  };
}

function convertLifecycleRule(rule: Untyped): object {
  return {
    Status: rule.status,
    AbortIncompleteMultipartUpload: pickBlock(
      rule.abort_incomplete_multipart_upload,
      'days_after_initiation',
    ),
    NoncurrentVersionExpiration: pickBlock(rule.noncurrent_version_expiration, 'noncurrent_days'),
    ...pickBlock(rule.expiration, 'days expired_object_delete_marker'),
  };
}

function convertEncryption({ rule }: Untyped): object {
  const SSEAlgorithm = rule[0].apply_server_side_encryption_by_default[0].sse_algorithm;
  return {
    BucketEncryption: {
      ServerSideEncryptionConfiguration: [{ ServerSideEncryptionByDefault: { SSEAlgorithm } }],
    },
  };
}

function convertQueue(queue: Untyped): object {
  return {
    ...pick(
      queue,
      'fifo_queue deduplication_scope fifo_throughput_limit content_based_deduplication',
    ),
    ...pick(queue, 'sqs_managed_sse_enabled redrive_policy delay_seconds'),
    MaximumMessageSize: queue.max_message_size,
    MessageRetentionPeriod: queue.message_retention_seconds,
    VisibilityTimeout: queue.visibility_timeout_seconds,
  };
}

/** Copies the arguments that have the same name in CloudFormation. The provider stores an unset number as 0 or -1. */
function pick(values: Untyped, names: string): object {
  const entries = names.split(' ').map((name) => [toPascalCase(name), values?.[name]]);
  return Object.fromEntries(entries.filter(([, value]) => value !== 0 && value !== -1));
}

const pickBlock = ([block]: Untyped[], names: string) => block && pick(block, names);

const toPascalCase = (name: string) =>
  name.replace(/(?:^|[-_])(\w)/g, (_, letter) => letter.toUpperCase());
