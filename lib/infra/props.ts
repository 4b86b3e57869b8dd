import type {
  Duration,
  aws_dynamodb as dynamodb,
  aws_events as events,
  aws_kms as kms,
  RemovalPolicy,
  aws_s3 as s3,
  aws_sns as sns,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import type { FunctionOptions } from './function-options.ts';

/** Props of the `Lanekeeper` construct. */
export interface LanekeeperProps extends SharedProps, MonitoringProps {
  /**
   * The path of your config file, relative to the folder in which the CDK app runs.
   * @default 'lanekeeper.config.ts'
   */
  readonly config?: string;
  /**
   * Existing DynamoDB tables to use instead of new ones, each under the `name` that you gave it in `defineTable`. A
   * table's keys must match those in its definition.
   *
   * @default the construct creates each table that a definition uses, with the same `removalPolicy` as its own tables
   */
  readonly tables?: Readonly<Record<string, HandlerTable>>;
  /**
   * Maps each name in the `targets` of `createPostgres` to its destination. A destination is an SQS queue, an SNS FIFO
   * topic or an event bus. Leave out the names of queues in your config, because the construct connects those itself.
   *
   * Only FIFO queues and FIFO topics keep messages in order. An event bus accepts a message only if its body has a
   * `type`.
   *
   * @default none, so each target must be the name of a queue in the config
   */
  readonly targets?: Readonly<
    Record<string, sqs.IQueue | sqs.Queue | sns.ITopic | Pick<events.IEventBus, 'eventBusArn'>>
  >;
  /**
   * Default settings for all Lambda functions, including the built-in ones. You can override them for a single function
   * in `functions`.
   *
   * A function's own `environment` and `bundling` are merged with these defaults key by key. If both set
   * `NODE_OPTIONS`, the function gets the flags from both.
   *
   * When the construct loads your config during synthesis, the config's code sees the `environment` that you set here,
   * but not the variables of your shell or of a single function.
   *
   * @default none
   */
  readonly functionDefaults?: FunctionOptions;
  /**
   * An existing DynamoDB table in which to store the jobs. It needs the string keys `pk` and `sk`, a stream with new
   * images, `ttl` as its time-to-live attribute, and the indexes that are listed in
   * `node_modules/lanekeeper/docs/reference/resources.md#the-jobs-table`.
   *
   * @default a new table
   */
  readonly jobsTable?: dynamodb.ITable | dynamodb.Table | dynamodb.TableV2;
  /**
   * An existing S3 bucket for large job inputs and result files. Nothing but lanekeeper may delete or archive the
   * objects under `inputs/`, `results/` and `settings/`.
   *
   * A new bucket gets versioning, a policy that prevents overwriting, and a lifecycle rule that aborts incomplete
   * uploads. If you want these for an existing bucket, add them yourself.
   *
   * @default a new bucket
   */
  readonly bucket?: s3.IBucket | s3.Bucket;
  /**
   * An existing SNS FIFO topic for the jobs' events. Your consumers receive every message that is published to it.
   * In a deployed stack, setting this prop deletes the construct's own topic with its subscriptions.
   *
   * @default a new topic
   */
  readonly topic?: sns.ITopic;
  /**
   * The name of an SSM parameter to create, such as `/shop/jobs`. Other CDK apps can pass this name to
   * `Lanekeeper.fromLookup` to import the deployment.
   *
   * @default none
   */
  readonly parameterName?: string;
  /**
   * An EventBridge bus to which the jobs' events are also sent. It must be a classic bus, the kind that has rules and
   * targets. The bus receives every event at least once, but in no particular order.
   *
   * @default none
   */
  readonly eventBus?: Pick<events.IEventBus, 'eventBusArn'>;
  /**
   * Whether to create a CloudWatch dashboard, which requires `monitoring`. An account's first three dashboards are
   * free, and each additional one costs $3 a month (CloudWatch pricing).
   *
   * A stack whose `removalPolicy` is `DESTROY` gets none by default, because an account often has many temporary
   * stacks.
   *
   * @default true, or false if `monitoring` is off or `removalPolicy` is `DESTROY`
   */
  readonly dashboard?: boolean;
  /**
   * Settings for how the relay reads the jobs table's stream. To learn when to change them, see
   * `node_modules/lanekeeper/docs/reference/limits.md#scale-the-relay-and-the-timer`.
   *
   * The relay is the built-in function that starts jobs and publishes their events.
   *
   * @default one batch of up to 100 records at a time for each shard of the stream
   */
  readonly relay?: RelayProps;
  /**
   * Settings for individual Lambda functions and their queues, each under the name of its job, queue, consumer or
   * `sharedQueue`. The `timeout` and `memorySize` of your own code belong in its definition, and are refused here.
   *
   * You can also name the built-in functions `relay`, `timer`, `cleanup`, `schedules` and `postgres`. They take no
   * queue settings. They all accept `memorySize`, and all except `postgres` accept `timeout`.
   *
   * @default the settings in `functionDefaults`
   */
  readonly functions?: Readonly<Record<string, FunctionOptions & FunctionSize & QueueOptions>>;
}

/**
 * The resources of a deployed `Lanekeeper` that you pass to `Lanekeeper.fromAttributes`. If a resource is encrypted
 * with a KMS key, import it together with that key.
 */
export interface LanekeeperAttributes {
  /** The DynamoDB table that stores the jobs. */
  readonly jobsTable: dynamodb.ITable;
  /** The S3 bucket that stores large job inputs and result files. */
  readonly bucket: s3.IBucket;
  /**
   * The SQS queue of each job that your code uses, under the job's name. If several jobs have a `sharedQueue`, list
   * that queue once for each of them. To list jobs by tenant, or to submit `tenantAction`, also give the queue of the
   * built-in job `lanekeeper-tenant`.
   */
  readonly queues: Readonly<Record<string, sqs.IQueue>>;
  /**
   * The tables that you want to pass to `grantReadTables`, each under the `name` that you gave it in `defineTable`.
   * @default none
   */
  readonly tables?: Readonly<Record<string, HandlerTable>>;
}

/** Props of the `QueueFunction` construct. */
export interface QueueFunctionProps
  extends FunctionOptions,
    FunctionSize,
    Omit<QueueOptions, 'margin'>,
    SharedProps,
    MonitoringProps {
  /** The path of the file that exports your Lambda handler under the name `handler`. */
  readonly entry: string;
  /**
   * Whether the queue and its dead-letter queue are FIFO queues. Set it to `false` for standard queues, which keep no
   * order but are the only kind that S3 and standard SNS topics can send to. Changing this setting replaces the queue,
   * which leaves its messages unread.
   *
   * @default true
   */
  readonly fifo?: boolean;

  // The props below repeat inherited ones, so that their docstrings describe only this construct.

  /**
   * An existing SQS queue to use instead of a new one, which nothing else may read. It must be a FIFO queue, unless you
   * set `fifo: false`.
   *
   * @default a new queue
   */
  readonly queue?: sqs.IQueue;
  /**
   * An existing dead-letter queue, which must be of the same type (FIFO or standard) as the queue. It is required if
   * you pass an imported `queue`.
   *
   * @default the dead-letter queue of `queue`, or else a new queue
   */
  readonly deadLetterQueue?: sqs.IQueue;
  /**
   * The timeout of the Lambda function. A new queue gets a visibility timeout that is six times as long.
   * @default 1 minute
   */
  readonly timeout?: Duration;
  /** The memory of the Lambda function in MB. @default 512 */
  readonly memorySize?: number;
  /**
   * The maximum number of concurrent invocations, from 2 to 1,000. This limit prevents a backlog in the queue from
   * using up the Lambda concurrency that your account's other functions need.
   *
   * @default `reservedConcurrency` if that is set, and otherwise 50
   */
  readonly maxConcurrency?: number;
  /**
   * The maximum number of messages in one invocation, from 1 to 10 for a FIFO queue and up to 10,000 for a standard
   * queue. The messages of a batch share the function's CPU, memory and timeout.
   *
   * With a batch size above 10, Lambda waits for up to a second to fill a batch.
   *
   * @default 1 for a FIFO queue, and 10 for a standard queue
   */
  readonly batchSize?: number;
  /**
   * How many times SQS delivers a message before it moves the message to the dead-letter queue. You can't set this
   * together with `queue`, because an existing queue has its own redrive policy.
   *
   * @default 10
   */
  readonly maxReceiveCount?: number;
  /**
   * Lets a FIFO queue accept messages without a deduplication id, which EventBridge rules and schedules can't set. SQS
   * then drops such a message if its group has received the same body in the last 5 minutes. You can't set this
   * together with `queue`.
   *
   * @default false
   */
  readonly contentBasedDeduplication?: boolean;
  /** The KMS key that encrypts the queues that the construct creates. @default a key that SQS manages */
  readonly encryptionKey?: kms.IKey;
  /**
   * The KMS keys that you have previously used as `encryptionKey`. Messages stay encrypted with the key that they were
   * sent with, so the construct lets the function decrypt with these keys too.
   *
   * @default none
   */
  readonly formerEncryptionKeys?: readonly kms.IKey[];
  /**
   * Whether the queues and the function's logs are kept when they leave the stack, or when you delete the stack.
   * `DESTROY` deletes them, and also turns `monitoring` off by default.
   *
   * @default RemovalPolicy.RETAIN
   */
  readonly removalPolicy?: RemovalPolicy.RETAIN | RemovalPolicy.DESTROY;
  /**
   * Whether to create CloudWatch alarms.
   * @default true. With `RemovalPolicy.DESTROY`, it is false unless `alarmTopic` is a topic
   */
  readonly monitoring?: boolean;
}

/** Props that apply to all the resources of a `Lanekeeper` or `QueueFunction` construct. */
export interface SharedProps {
  /**
   * The KMS key that encrypts the tables, queues, buckets and topics that the construct creates.
   * @default keys that AWS owns, and `alias/aws/sns` for topics
   */
  readonly encryptionKey?: kms.IKey;
  /**
   * The KMS keys that you have previously used as `encryptionKey`. S3 objects and SQS messages stay encrypted with the
   * key that they were written with, so your functions need the old key to read them.
   *
   * The construct lets its functions decrypt with these keys. It gives the same permission to the roles that you pass
   * to `grantWork`, `grantSubmit`, `grantReadTables` and `grantReadFiles`.
   *
   * @default none
   */
  readonly formerEncryptionKeys?: readonly kms.IKey[];
  /** Whether to turn on Lambda's tracing with X-Ray. @default false */
  readonly tracing?: boolean;
  /**
   * Whether the tables, buckets, queues and logs are kept when they leave the stack, or when you delete the stack.
   * `DESTROY` deletes them along with their data, and also turns `monitoring` off by default. A job's queue is always
   * deleted, because the job itself is stored in a table.
   *
   * @default RemovalPolicy.RETAIN
   */
  readonly removalPolicy?: RemovalPolicy.RETAIN | RemovalPolicy.DESTROY;
}

/** Props for the alarms and metrics of a `Lanekeeper` or `QueueFunction` construct. */
export interface MonitoringProps {
  /**
   * Whether to create CloudWatch alarms, and to make the functions write metrics.
   * @default true. With `RemovalPolicy.DESTROY`, it is false unless you set `dashboard`, or `alarmTopic` is a topic
   */
  readonly monitoring?: boolean;
  /**
   * A standard (non-FIFO) SNS topic that the alarms notify when they fire and, except for `Unread`, when they
   * clear. With `false`, they notify nobody. CloudWatch must be allowed to publish to the topic.
   *
   * If your CDK app defines a policy or a KMS key for the topic, the construct adds CloudWatch's permissions to them.
   * For an imported topic, `lanekeeper doctor` checks the topic's policy, but you must check the policy of your KMS key
   * yourself.
   *
   * @default required, unless `monitoring` is off
   */
  readonly alarmTopic?: sns.ITopic | false;
}

/** The timeout and memory of a Lambda function that has no definition, such as a built-in function. */
export interface FunctionSize {
  /** The timeout of the Lambda function. @default each built-in function has its own default */
  readonly timeout?: Duration;
  /** The memory of the Lambda function in MB. @default 512, or 256 for `timer`, `schedules` and `postgres` */
  readonly memorySize?: number;
}

/**
 * Props that let a handler use existing SQS queues. The construct checks the queues' settings, but doesn't change them.
 */
export interface ExistingQueueProps {
  /**
   * An existing SQS queue to use instead of a new one, which nothing else may read. It must be a FIFO queue, unless you
   * have set `fifo: false` in `defineQueue`.
   *
   * A consumer receives its events from an SNS topic. If you import its queue or its dead-letter queue, that queue's
   * policy and KMS key must allow the topic to send to it.
   *
   * @default a new queue
   */
  readonly queue?: sqs.IQueue;
  /**
   * An existing dead-letter queue, which must be of the same type (FIFO or standard) as the queue. It is required if
   * you pass an imported `queue`.
   *
   * @default the dead-letter queue of `queue`, or else a new queue
   */
  readonly deadLetterQueue?: sqs.IQueue;
}

/**
 * Settings for an SQS queue, and for how its Lambda function reads it. For code that runs in a container, you can set
 * only `queue` and `deadLetterQueue`.
 */
export interface QueueOptions extends ExistingQueueProps {
  /**
   * The maximum number of concurrent invocations, from 2 to 1,000. This limit prevents a backlog in the queue from
   * using up the Lambda concurrency that your account's other functions need.
   *
   * @default `reservedConcurrency` if that is set, and otherwise 50. With more than 18 functions that read your queues,
   * each gets an equal share of 900
   */
  readonly maxConcurrency?: number;
  /**
   * The Lambda concurrency to reserve for this function, which must be at least 2 and no less than `maxConcurrency`.
   * Lambda requires that 100 of your account's concurrency quota stay unreserved.
   *
   * @default none
   */
  readonly reservedConcurrency?: number;
  /**
   * The maximum number of messages in one invocation, from 1 to 10 for a FIFO queue and up to 10,000 for a standard
   * queue. The messages of a batch share the function's CPU, memory and timeout.
   *
   * With a batch size above 10, Lambda waits for up to a second to fill a batch.
   *
   * @default 1 for a job, and 10 for a queue or a consumer
   */
  readonly batchSize?: number;
  /**
   * How long before the function's timeout the handler stops its work, so that it still has time to respond to Lambda.
   * If you use middy, make the margin more than four times as long as middy's `timeoutEarlyInMillis`.
   *
   * @default a fifth of the function's timeout, but at most 5 seconds
   */
  readonly margin?: Duration;
  /**
   * How many times SQS delivers a message before it moves the message to the dead-letter queue. You can set this for a
   * queue or a consumer, but not for a job.
   *
   * @default 1,000, because lanekeeper counts a message's failures itself
   */
  readonly maxReceiveCount?: number;
  /**
   * Lets a FIFO queue accept messages without a deduplication id, which EventBridge rules and schedules can't set. SQS
   * then drops such a message if its group has received the same body in the last 5 minutes. You can set this only for
   * a `defineQueue` handler whose queue the construct creates.
   *
   * @default false
   */
  readonly contentBasedDeduplication?: boolean;
}

/**
 * A DynamoDB table that your CDK app has created or imported. This type is used instead of CDK's `ITable`, because
 * CDK's `Table` doesn't satisfy `ITable` when `exactOptionalPropertyTypes` is on.
 */
export type HandlerTable = Pick<
  dynamodb.Table,
  'node' | 'tableArn' | 'tableName' | 'encryptionKey'
>;

/**
 * Settings for the event source mapping of the relay, the built-in function that reads the jobs table's stream in order
 * to start jobs and publish their events.
 */
export interface RelayProps {
  /**
   * The number of concurrent invocations of the relay for each shard of the stream, from 1 to 10. Raising it doesn't
   * affect the order of jobs or events, because lanekeeper doesn't rely on the order of the stream's records.
   *
   * @default 1
   */
  readonly parallelizationFactor?: number;
}
