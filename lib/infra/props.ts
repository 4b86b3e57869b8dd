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
  /** The path of the config, from the folder in which the app runs. @default 'lanekeeper.config.ts' */
  readonly config?: string;
  /**
   * Existing tables, by the `name` in `defineTable`. Their keys must be those of the definition.
   * @default the construct creates each table that is used, and retains it like its own
   */
  readonly tables?: Readonly<Record<string, HandlerTable>>;
  /**
   * A queue, a FIFO topic or an event bus for each name in the `targets` of `createPostgres`, unless the config has a
   * queue of that name. Only FIFO queues and topics keep the order of messages. A bus takes only bodies with a `type`.
   * @default none, so each name must be that of a queue in the config
   */
  readonly targets?: Readonly<
    Record<string, sqs.IQueue | sqs.Queue | sns.ITopic | Pick<events.IEventBus, 'eventBusArn'>>
  >;
  /**
   * Settings for all functions, which each can override. `environment` and `bundling` are merged by key, and
   * `NODE_OPTIONS` keeps the flags of both. The config's code sees only this `environment` at synthesis.
   * @default none
   */
  readonly functionDefaults?: FunctionOptions;
  /**
   * An existing table for the jobs. It needs the string keys `pk` and `sk`, a stream with new images, `ttl` as its time
   * to live, and the indexes that docs/reference/resources.md lists.
   * @default a new table
   */
  readonly jobsTable?: dynamodb.ITable | dynamodb.Table | dynamodb.TableV2;
  /**
   * An existing bucket. Nothing else may delete or archive its objects under `inputs/`, `results/` and `settings/`. The
   * construct adds no versions, no policy against overwriting, and no rule that aborts incomplete uploads.
   * @default a new bucket
   */
  readonly bucket?: s3.IBucket | s3.Bucket;
  /** An existing FIFO topic for the events. Consumers receive all of its messages. @default a new topic */
  readonly topic?: sns.ITopic;
  /**
   * Creates an SSM parameter of this name, such as `/shop/jobs`, for `Lanekeeper.fromLookup` in other apps.
   * @default none
   */
  readonly parameterName?: string;
  /** A classic EventBridge bus that receives every event at least once, in no particular order. @default none */
  readonly eventBus?: Pick<events.IEventBus, 'eventBusArn'>;
  /**
   * Creates a dashboard if monitoring is on. After an account's first three, each costs $3 a month (CloudWatch
   * pricing).
   * @default true, unless `removalPolicy` is `DESTROY`, because an account often has many temporary stacks
   */
  readonly dashboard?: boolean;
  /**
   * How the relay reads the stream. docs/reference/limits.md says when to change it.
   * @default one batch of 100 per shard
   */
  readonly relay?: RelayProps;
  /**
   * Settings of single functions and their queues, by the name of a job, a queue, a consumer or a `sharedQueue`. Set
   * their `timeout` and `memorySize` in the definition.
   *
   * The built-in functions have no definition and take no queue settings. `relay`, `timer`, `cleanup` and `schedules`
   * take `timeout` and `memorySize` here. `postgres`, the relay of your database, takes `memorySize`.
   * @default `functionDefaults`
   */
  readonly functions?: Readonly<Record<string, FunctionOptions & FunctionSize & QueueOptions>>;
}

/** The resources of a `Lanekeeper` that its callers use. Import each with its KMS key, if it has one. */
export interface LanekeeperAttributes {
  readonly jobsTable: dynamodb.ITable;
  readonly bucket: s3.IBucket;
  /** The queue of each job that the caller uses, by the job's name. List a shared queue for each of its jobs. */
  readonly queues: Readonly<Record<string, sqs.IQueue>>;
  /** The tables for `grantReadTables`, by their names in `defineTable`. @default none */
  readonly tables?: Readonly<Record<string, HandlerTable>>;
}

/** Props of the `QueueFunction` construct. */
export interface QueueFunctionProps
  extends FunctionOptions,
    FunctionSize,
    Omit<QueueOptions, 'margin'>,
    SharedProps,
    MonitoringProps {
  /** The file that exports `handler`. */
  readonly entry: string;
  /**
   * `false` stands for standard queues, which keep no order. S3 and standard SNS topics can send only to those.
   * Changing it replaces the queue, which deletes its messages.
   * @default true
   */
  readonly fifo?: boolean;
}

/** Settings for all resources of a construct. */
export interface SharedProps {
  /** Encrypts the tables, queues, buckets and topics. @default keys that AWS owns, and `alias/aws/sns` for topics */
  readonly encryptionKey?: kms.IKey;
  /**
   * Keys that were the `encryptionKey` before. Objects and messages keep the key with which they were written, so the
   * functions, and the roles of `grantWork`, `grantSubmit` and the grants to read, may decrypt with these too.
   * @default none
   */
  readonly formerEncryptionKeys?: readonly kms.IKey[];
  /** Traces the functions with X-Ray. @default false */
  readonly tracing?: boolean;
  /**
   * `DESTROY` deletes the tables, buckets, dead letters and logs with the stack, and turns `monitoring` off by default.
   * @default RemovalPolicy.RETAIN
   */
  readonly removalPolicy?: RemovalPolicy.RETAIN | RemovalPolicy.DESTROY;
}

/** Settings for alarms and metrics. */
export interface MonitoringProps {
  /**
   * Makes the functions write metrics, and creates alarms.
   * @default true, unless `removalPolicy` is `DESTROY` and neither `alarmTopic` nor `dashboard` is set
   */
  readonly monitoring?: boolean;
  /**
   * The standard topic that every alarm notifies when it fires and when it clears. If the app gives it a policy or a
   * key, the construct admits CloudWatch to both. `lanekeeper doctor` checks an imported topic.
   * @default alarms have no action
   */
  readonly alarmTopic?: sns.ITopic;
}

/** The size of a function that no definition describes. */
export interface FunctionSize {
  /** The visibility timeout of its queue is six times this. @default 1 minute. Built-in functions have their own */
  readonly timeout?: Duration;
  /** In MB. @default 512, or 256 for the timer, for schedules and for `postgres` */
  readonly memorySize?: number;
}

/** Existing queues for a handler. The construct checks their settings, but doesn't change them. */
export interface ExistingQueueProps {
  /**
   * A queue that only this handler reads. It must be a FIFO queue, unless `fifo` is false. If you import the queues of
   * a consumer, their policies and their KMS key must let the topic send to them.
   * @default a new queue
   */
  readonly queue?: sqs.IQueue;
  /**
   * A queue of the same type for its dead letters. Required if `queue` is imported.
   * @default that of `queue`, or a new one
   */
  readonly deadLetterQueue?: sqs.IQueue;
}

/** Settings of a queue, and of how its function reads it. A container takes only the existing queues. */
export interface QueueOptions extends ExistingQueueProps {
  /**
   * The maximum number of concurrent invocations, from 2 to 1,000. It keeps a backlog from taking the concurrency that
   * the relay and the account's other functions need.
   * @default `reservedConcurrency` if that is set. Otherwise 50, or an equal share of 900 if a `Lanekeeper` has more
   * than 18 such functions
   */
  readonly maxConcurrency?: number;
  /** At least 2, and at least `maxConcurrency`. Lambda keeps 100 of the account's quota unreserved. @default none */
  readonly reservedConcurrency?: number;
  /**
   * The maximum number of messages per invocation, from 1 to 10. A standard queue allows up to 10,000. Above 10, Lambda
   * waits up to a second to fill a batch. The messages of a batch share the function's CPU, memory and timeout.
   * @default 1 for a job, and for a `QueueFunction` on a FIFO queue. Otherwise 10
   */
  readonly batchSize?: number;
  /**
   * How long before the timeout the handler stops. Make it over four times middy's `timeoutEarlyInMillis`.
   * @default a tenth of the timeout, and at most 2 seconds
   */
  readonly margin?: Duration;
  /**
   * SQS dead-letters a message after this many receives. Neither a job nor a `QueueFunction` with your own `queue`
   * takes it.
   * @default 1,000, since the handler counts failures itself. 10 for a `QueueFunction`
   */
  readonly maxReceiveCount?: number;
  /**
   * Lets a queue of your own accept messages without a deduplication id, which EventBridge rules and schedules can't
   * set. SQS then drops such a message if its group had one with the same body in the last 5 minutes.
   * @default false
   */
  readonly contentBasedDeduplication?: boolean;
}

/** A new or imported table. This is not `ITable`, which `Table` doesn't satisfy under `exactOptionalPropertyTypes`. */
export type HandlerTable = Pick<
  dynamodb.Table,
  'node' | 'tableArn' | 'tableName' | 'encryptionKey'
>;

/** Settings of the event source mapping between the jobs table's stream and the relay. */
export interface RelayProps {
  /** Concurrent invocations per shard, from 1 to 10. No order depends on the stream. @default 1 */
  readonly parallelizationFactor?: number;
}
