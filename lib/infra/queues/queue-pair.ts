import { Duration, aws_iam as iam, RemovalPolicy, aws_sqs as sqs } from 'aws-cdk-lib';
import { Construct, Dependable } from 'constructs';
import type { FunctionLimits } from '../../core/resources/queue-limits.ts';
import { sizeLimits } from '../../core/resources/resources.ts';
import type { ExistingQueueProps, QueueFunctionProps, SharedProps } from '../props.ts';

export interface QueuePairProps
  extends SharedProps,
    ExistingQueueProps,
    Pick<QueueFunctionProps, 'fifo' | 'contentBasedDeduplication'> {}

const highThroughputFifo: sqs.QueueProps = {
  fifo: true,
  deduplicationScope: sqs.DeduplicationScope.MESSAGE_GROUP,
  fifoThroughputLimit: sqs.FifoThroughputLimit.PER_MESSAGE_GROUP_ID,
};

/** A queue and its dead-letter queue. They share a policy, which saves a resource. */
export class QueuePair extends Construct {
  readonly queue: sqs.Queue;
  readonly deadLetters: sqs.IQueue;
  readonly policy: sqs.QueuePolicy;

  constructor(scope: Construct, id: string, limits: FunctionLimits, props: QueuePairProps) {
    super(scope, id);
    const {
      encryptionKey,
      fifo = true,
      contentBasedDeduplication,
      removalPolicy = RemovalPolicy.RETAIN,
    } = props;
    const queueProps: sqs.QueueProps = {
      ...(fifo && highThroughputFifo),
      retentionPeriod: Duration.millis(limits.retention),
      encryption: encryptionKey ? sqs.QueueEncryption.KMS : sqs.QueueEncryption.SQS_MANAGED,
      ...(encryptionKey && { encryptionMasterKey: encryptionKey }),
    };
    this.deadLetters =
      props.deadLetterQueue ??
      new PairedQueue(this, 'DeadLetters', { ...queueProps, removalPolicy });
    this.queue = new PairedQueue(this, 'Queue', {
      ...queueProps,
      ...(contentBasedDeduplication && { contentBasedDeduplication }),
      visibilityTimeout: Duration.millis(limits.visibility),
      deadLetterQueue: { queue: this.deadLetters, maxReceiveCount: limits.maxReceiveCount },
    });

    const queues = props.deadLetterQueue ? [this.queue] : [this.queue, this.deadLetters];
    this.policy = new sqs.QueuePolicy(this, 'Policy', { queues });
    for (const queue of queues) requireTls(queue);
    // A new queue takes 1 MiB by default, but a stack update resets that to 256 KiB, at least on LocalStack.
    // We can't pass maxMessageSizeBytes, because CDK 2.200 refuses more than 256 KiB there.
    for (const { node } of queues)
      (node.defaultChild as sqs.CfnQueue).maximumMessageSize = sizeLimits.sqsMessage;
    // S3 refuses to set up a notification before the queue's policy allows it. CDK makes the notification depend on the
    // queue and its children, but our policy is not one of them.
    Dependable.implement(this.queue, { dependencyRoots: [this.queue, this.policy] });
  }
}

/** A second policy resource would overwrite the first, so all statements go to that of the pair. */
class PairedQueue extends sqs.Queue {
  override addToResourcePolicy(statement: iam.PolicyStatement): iam.AddToResourcePolicyResult {
    const { policy } = this.node.scope as QueuePair;
    // SQS accepts one resource per statement. An id keeps CDK from merging the statements of the two queues.
    const sid = statement.sid ?? `Statement${policy.document.statementCount + 1}`;
    // In the policy of a single queue, `*` would mean only that queue.
    const resources = statement.resources.map((arn) => (arn === '*' ? this.queueArn : arn));
    policy.document.addStatements(statement.copy({ sid, resources }));
    return { statementAdded: true, policyDependable: policy };
  }
}

function requireTls(queue: sqs.IQueue): void {
  queue.addToResourcePolicy(
    new iam.PolicyStatement({
      effect: iam.Effect.DENY,
      principals: [new iam.AnyPrincipal()],
      actions: ['sqs:*'],
      resources: [queue.queueArn],
      conditions: { Bool: { 'aws:SecureTransport': 'false' } },
    }),
  );
}
