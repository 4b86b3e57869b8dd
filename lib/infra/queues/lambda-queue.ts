import { Duration, aws_lambda as lambda } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { environmentVariables } from '../../core/resources/environment.ts';
import {
  ownQueueStatement,
  ownQueueVariable,
  statementVariable,
} from '../../core/resources/mapping-statement.ts';
import type { FunctionLimits } from '../../core/resources/queue-limits.ts';
import { chooseBatchingWindow } from '../../plan/access/queue-access.ts';
import { NestedFunctionScope } from '../lambda/nested-stacks.ts';
import { createFunction, type FunctionProps } from '../lambda/node-function.ts';
import { checkMappings } from './added-mappings.ts';
import { HandlerQueue, type HandlerQueueProps } from './handler-queue.ts';
import {
  type QueueLimitSettings,
  resolveMaxConcurrency,
  resolveQueueLimits,
} from './queue-limits.ts';

export interface LambdaQueueProps extends FunctionProps, HandlerQueueProps, QueueLimitSettings {
  /**
   * The timeout, batch size and other limits of the queue and its function. Pass them for a `fifoHandler` or for the
   * built-in function `postgres`, whose defaults differ from those of a job, queue or consumer.
   * @default computed from the other props by `resolveQueueLimits`
   */
  readonly limits?: FunctionLimits;
  /** Whether to put the function into a nested stack, because the main stack would get too large. @default false */
  readonly isNested?: boolean;
}

/** A queue with its dead-letter queue, a function, and the event source mapping between them. */
export class LambdaQueue extends HandlerQueue {
  readonly function: lambda.Function;
  readonly mapping: lambda.EventSourceMapping;
  /** How many invocations the mapping may run at the same time. */
  readonly maxConcurrency: number;

  constructor(scope: Construct, id: string, props: LambdaQueueProps) {
    super(scope, id, props.limits ?? resolveQueueLimits(props), props);
    const environment = {
      // The user may extend this statement to the mappings that they add.
      [statementVariable]:
        props.functionDefaults?.environment?.[statementVariable] ?? ownQueueStatement,
      ...props.environment,
      ...this.environment,
      [ownQueueVariable]: this.queue.queueArn,
    };
    const functionScope = props.isNested ? new NestedFunctionScope(scope, this) : this;
    this.function = createFunction(functionScope, { ...props, environment }, this);

    this.maxConcurrency = resolveMaxConcurrency(props);
    // Lambda requires a batching window for batches of more than 10 messages. Otherwise, `window` is 0.
    const window = chooseBatchingWindow(this.limits.batchSize);
    this.mapping = new lambda.EventSourceMapping(functionScope, 'Mapping', {
      target: this.function,
      eventSourceArn: this.queue.queueArn,
      batchSize: this.limits.batchSize,
      ...(window > 0 && { maxBatchingWindow: Duration.millis(window) }),
      reportBatchItemFailures: true,
      maxConcurrency: this.maxConcurrency,
    });
    checkMappings(this.function, this);
  }

  override addTargets(addresses: Readonly<Record<string, string>>): void {
    super.addTargets(addresses);
    this.function.addEnvironment(environmentVariables.targets, this.formatTargets());
  }
}

/** Returns the {@link LambdaQueue} that created a function, or `undefined` if another construct created it. */
export function findLambdaQueue({ node: { scope } }: lambda.Function): LambdaQueue | undefined {
  const owner = scope instanceof NestedFunctionScope ? scope.owner : scope;
  return owner instanceof LambdaQueue ? owner : undefined;
}
