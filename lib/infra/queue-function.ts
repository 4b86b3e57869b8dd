import type {
  aws_cloudwatch as cloudwatch,
  aws_iam as iam,
  aws_lambda as lambda,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { allowReceiving } from '../plan/access/queue-access.ts';
import { planFifoHandlerAlarms } from '../plan/alarms.ts';
import { grantStatements } from './access/resources.ts';
import { checkQueueFunctionProps } from './checks/check-props.ts';
import { addRules, listKeyRules } from './checks/existing-resources.ts';
import { adaptToEmulator, findLogGroupName } from './emulator.ts';
import { createAlarms, listWorkerNames } from './monitoring/alarms.ts';
import { explainMissingAlarms, isMonitored } from './monitoring/settings.ts';
import { addResourcesOutput } from './output.ts';
import type { QueueFunctionProps } from './props.ts';
import { LambdaQueue } from './queues/lambda-queue.ts';
import { resolveFifoHandlerLimits } from './queues/queue-limits.ts';
import { checkQueueSenders } from './queues/queue-senders.ts';

/**
 * Deploys a `fifoHandler`: its function, a queue with its dead-letter queue unless you pass yours, and the alarms. It
 * reads no config. The queues are FIFO queues unless `fifo` is false.
 *
 * The function may read its queue and delay its messages. To let it submit jobs, pass it to `grantSubmit`.
 *
 * @example
 * import { QueueFunction } from 'lanekeeper/infra';
 *
 * new QueueFunction(stack, 'Orders', { entry: 'functions/orders.ts' }).grantSend(shop);
 */
export class QueueFunction extends Construct {
  /**
   * For a setting that has no prop, such as a delivery delay, override it on the queue that the construct has created.
   *
   * @example
   * import type { CfnQueue } from 'aws-cdk-lib/aws-sqs';
   * import { QueueFunction } from 'lanekeeper/infra';
   *
   * const { queue } = new QueueFunction(stack, 'Orders', { entry: 'functions/orders.ts' });
   * (queue.node.defaultChild as CfnQueue).delaySeconds = 30;
   */
  readonly queue: sqs.IQueue;
  readonly deadLetters: sqs.IQueue;
  readonly function: lambda.Function;
  /**
   * The event source mapping between the queue and the function. Override it to add a filter, or to deploy it disabled.
   *
   * @example
   * import type { CfnEventSourceMapping } from 'aws-cdk-lib/aws-lambda';
   * import { QueueFunction } from 'lanekeeper/infra';
   *
   * const { mapping } = new QueueFunction(stack, 'Orders', { entry: 'functions/orders.ts' });
   * (mapping.node.defaultChild as CfnEventSourceMapping).enabled = false;
   */
  readonly mapping: lambda.EventSourceMapping;
  readonly alarms: readonly cloudwatch.Alarm[] = [];

  constructor(scope: Construct, id: string, given: QueueFunctionProps) {
    super(scope, id);
    checkQueueFunctionProps(given);
    const props = adaptToEmulator(this, given);
    const settings = { ...props, label: `queue "${id}"` };
    const worker = new LambdaQueue(this, 'Worker', {
      ...settings,
      kind: 'fifo-handler',
      limits: resolveFifoHandlerLimits(settings),
      storage: { tables: {}, bucket: undefined },
    });
    this.queue = worker.queue;
    this.deadLetters = worker.deadLetters;
    this.function = worker.function;
    this.mapping = worker.mapping;
    grantStatements(this.function, allowReceiving(id), { queues: { [id]: worker } });
    checkQueueSenders(this, worker);
    addRules(this, () => listKeyRules(this, props));

    const alarms = planFifoHandlerAlarms(listWorkerNames(worker), worker.limits.timeout);
    if (isMonitored(props)) this.alarms = createAlarms(this, alarms, props);
    else explainMissingAlarms(this, props);
    addResourcesOutput(this, {
      tables: {},
      bucket: '',
      targets: { [id]: worker.queue.queueUrl },
      mappings: { [id]: worker.mapping.eventSourceMappingId },
      logGroups: { [id]: findLogGroupName(worker.function) },
    });
  }

  /** Grants permission to send messages to the queue. */
  grantSend(grantee: iam.IGrantable): iam.Grant {
    return this.queue.grantSendMessages(grantee);
  }
}
