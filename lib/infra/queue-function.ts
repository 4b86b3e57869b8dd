import type {
  aws_cloudwatch as cloudwatch,
  aws_dynamodb as dynamodb,
  aws_iam as iam,
  aws_lambda as lambda,
  aws_s3 as s3,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { mapValues } from '../core/json.ts';
import { environmentVariables, tables } from '../core/resources.ts';
import { allowHandling, allowMessageState } from '../plan/queue-access.ts';
import { allowUserTable } from '../plan/statements.ts';
import { grantFormerKeys } from './access/keys.ts';
import { grantStatements } from './access/resources.ts';
import { checkQueueFunctionProps } from './checks/check-props.ts';
import { addRules, listKeyRules, listLocationRules } from './checks/existing-resources.ts';
import { checkQueueSenders } from './checks/queue-senders.ts';
import { adaptToEmulator } from './emulator.ts';
import type { Lanekeeper } from './lanekeeper.ts';
import { createAlarms, defineQueueAlarms } from './monitoring/alarms.ts';
import { formatDimensions, getConstructName } from './monitoring/metrics.ts';
import { explainMissingAlarms, isMonitored } from './monitoring/settings.ts';
import { addResourcesOutput } from './output.ts';
import type { QueueFunctionSettings } from './props.ts';
import { LambdaQueue } from './queues/lambda-queue.ts';
import { createResultBucket, createTableWithTtl } from './storage/storage.ts';

/** Props of the `QueueFunction` construct. */
export interface QueueFunctionProps extends QueueFunctionSettings {
  /**
   * Adds a table for failure counts, the inbox and parked groups, and a bucket for large parked messages. Pass a
   * `Lanekeeper` to use its table and bucket instead, which a handler needs to submit its jobs.
   * @default true with `tables`, because `done({ writes })` needs the inbox, and false without
   */
  readonly messageState?: boolean | Lanekeeper;
}

/**
 * Creates a queue, its dead-letter queue and one function, for a `fifoHandler`. It reads no config. The queues are FIFO
 * queues unless `fifo` is false.
 *
 * @example
 * import { QueueFunction } from 'lanekeeper/infra';
 *
 * new QueueFunction(stack, 'Orders', { entry: 'functions/orders.ts' }).grantSend(shop);
 */
export class QueueFunction extends Construct {
  readonly queue: sqs.IQueue;
  readonly deadLetters: sqs.IQueue;
  readonly function: lambda.Function;
  /** Holds failure counts, the inbox and parked groups. Undefined without `messageState`. */
  readonly table: dynamodb.Table | undefined;
  /** Holds parked messages that are too large for the table. Undefined without `messageState`. */
  readonly bucket: s3.IBucket | undefined;
  readonly alarms: readonly cloudwatch.Alarm[] = [];

  constructor(scope: Construct, id: string, given: QueueFunctionProps) {
    super(scope, id);
    checkQueueFunctionProps(given);
    const props = adaptToEmulator(this, given);
    const { messageState = props.tables !== undefined, fifo = true } = props;
    if (messageState === true) {
      this.table = createTableWithTtl(this, 'Messages', props);
      this.bucket = createResultBucket(this, 'Parked', props);
    } else if (messageState !== false) {
      this.table = messageState.deployment.messagesTable;
      this.bucket = messageState.bucket;
    }
    const allTables = { ...(this.table && { [tables.messages]: this.table }), ...props.tables };
    const countsFailures = this.table !== undefined;
    const worker = new LambdaQueue(this, 'Worker', {
      ...props,
      storage: {
        tables: mapValues(allTables, ({ tableName }) => tableName),
        bucket: this.bucket?.bucketName,
      },
      label: `queue "${id}"`,
      countsFailures,
    });
    this.queue = worker.queue;
    this.deadLetters = worker.deadLetters;
    this.function = worker.function;
    grantStatements(this.function, listStatements(id, { ...props, messageState }), {
      tables: allTables,
      bucket: this.bucket,
      queues: { [id]: worker },
      ownQueue: worker.queue,
    });
    if (typeof messageState === 'object') grantFormerKeys(this.function, messageState);
    checkQueueSenders(this, worker);
    addRules(this, () => [
      ...listKeyRules(this, props),
      ...Object.entries(props.tables ?? {}).flatMap(([name, table]) =>
        listLocationRules(this, `tables.${name}`, { resource: table, arn: table.tableArn }),
      ),
    ]);

    if (isMonitored(props)) {
      this.function.addEnvironment(environmentVariables.metrics, formatDimensions(this, id));
      this.alarms = createAlarms(this, defineQueueAlarms(worker, fifo), props);
    } else {
      explainMissingAlarms(this, props);
    }
    addResourcesOutput(this, {
      tables: this.table ? { [tables.messages]: this.table.tableName } : {},
      bucket: this.bucket?.bucketName ?? '',
      targets: { [id]: worker.queue.queueUrl },
      mappings: { [id]: worker.mapping.eventSourceMappingId },
      monitoring: { construct: getConstructName(this) },
    });
  }

  /** Grants permission to send messages to the queue. */
  grantSend(grantee: iam.IGrantable): iam.Grant {
    return this.queue.grantSendMessages(grantee);
  }
}

function listStatements(id: string, { tables: userTables = {}, messageState }: QueueFunctionProps) {
  // A table of its own holds no other inbox, so the handler may use any name there.
  const inboxNames = messageState === true ? ['*'] : [];
  return [
    ...allowHandling(id),
    ...Object.keys(userTables).map((name) => allowUserTable(name, 'write')),
    ...(messageState ? allowMessageState(inboxNames) : []),
  ];
}
