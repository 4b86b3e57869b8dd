import { Stack, type aws_sqs as sqs } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import type { FunctionLimits } from '../../core/resources/queue-limits.ts';
import type { QueueReader } from '../../core/resources/queue-rules.ts';
import { storedNames, targets } from '../../core/resources/resources.ts';
import { formatEnvironment } from '../../plan/environment.ts';
import { checkExistingQueues, useExistingQueue } from './existing-queue.ts';
import { QueuePair, type QueuePairProps } from './queue-pair.ts';

export interface HandlerQueueProps extends QueuePairProps {
  readonly kind: QueueReader['kind'];
  /** The names of the tables and the bucket, as far as the handler uses them. */
  readonly storage: {
    readonly tables: Readonly<Record<string, string>>;
    readonly bucket: string | undefined;
  };
  /** The definition that a hand-written entry must run. @default the entry is not checked */
  readonly worker?: string;
}

/** A queue with its dead-letter queue, and the variables that its handler needs wherever it runs. */
export class HandlerQueue extends Construct {
  readonly kind: QueueReader['kind'];
  readonly queue: sqs.IQueue;
  readonly deadLetters: sqs.IQueue;
  /** A definition checks its own settings against these when it starts. */
  readonly limits: FunctionLimits;
  /** Maps the logical names of the handler's tables to those in DynamoDB. */
  readonly tableNames: Readonly<Record<string, string>>;
  #targets: Readonly<Record<string, string>>;
  readonly #props: HandlerQueueProps;

  constructor(scope: Construct, id: string, limits: FunctionLimits, props: HandlerQueueProps) {
    super(scope, id);
    this.kind = props.kind;
    this.limits = limits;
    this.#props = props;
    const { queue, deadLetters } = props.queue
      ? useExistingQueue(this, props.queue, props)
      : new QueuePair(this, 'Messages', this.limits, props);
    this.queue = queue;
    this.deadLetters = deadLetters;
    checkExistingQueues(this, props);

    this.tableNames = props.storage.tables;
    this.#targets = { [targets.deadLetters]: deadLetters.queueUrl };
  }

  /** The variables that `onAws` reads. */
  get environment(): Readonly<Record<string, string>> {
    return formatEnvironment({
      tables: Stack.of(this).toJsonString(this.tableNames),
      bucket: this.#props.storage.bucket,
      targets: this.formatTargets(),
      function: this.kind === 'fifo-handler' ? undefined : this.limits,
      worker: this.#props.worker,
    });
  }

  /** Whether those variables name the list of queues in the bucket. */
  get hasStoredTargets(): boolean {
    return storedNames.entry in this.#targets;
  }

  /** Adds addresses that the handler sends to. The caller grants the permissions. */
  addTargets(addresses: Readonly<Record<string, string>>): void {
    this.#targets = { ...addresses, ...this.#targets };
  }

  protected formatTargets(): string {
    return JSON.stringify(this.#targets);
  }
}
