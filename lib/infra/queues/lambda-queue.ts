import { Duration, aws_lambda as lambda } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { FunctionLimits } from '../../core/resources/queue-limits.ts';
import { environmentVariables } from '../../core/resources/resources.ts';
import { chooseBatchingWindow } from '../../plan/access/queue-access.ts';
import { addRules } from '../checks/existing-resources.ts';
import { NestedFunctionScope } from '../lambda/nested-stacks.ts';
import { createFunction, type FunctionProps } from '../lambda/node-function.ts';
import { listAddedMappingRules } from './added-mappings.ts';
import { HandlerQueue, type HandlerQueueProps } from './handler-queue.ts';
import {
  type QueueLimitSettings,
  resolveMaxConcurrency,
  resolveQueueLimits,
} from './queue-limits.ts';

export interface LambdaQueueProps extends FunctionProps, HandlerQueueProps, QueueLimitSettings {
  /** The limits of a built-in worker or a `fifoHandler`. @default those of a definition with the other props */
  readonly limits?: FunctionLimits;
  /** Whether the function goes to a nested stack. @default false */
  readonly isNested?: boolean;
}

/** A queue with its dead-letter queue, a function, and the event source mapping between them. */
export class LambdaQueue extends HandlerQueue {
  readonly function: lambda.Function;
  readonly mapping: lambda.EventSourceMapping;
  /** How many invocations the mapping may start at once. */
  readonly maxConcurrency: number;

  constructor(scope: Construct, id: string, props: LambdaQueueProps) {
    super(scope, id, props.limits ?? resolveQueueLimits(props), props);
    const environment = { ...props.environment, ...this.environment };
    const functionScope = props.isNested ? new NestedFunctionScope(scope, this) : this;
    this.function = createFunction(functionScope, { ...props, environment }, this);

    this.maxConcurrency = resolveMaxConcurrency(props);
    const window = chooseBatchingWindow(this.limits.batchSize);
    this.mapping = new lambda.EventSourceMapping(functionScope, 'Mapping', {
      target: this.function,
      eventSourceArn: this.queue.queueArn,
      batchSize: this.limits.batchSize,
      ...(window > 0 && { maxBatchingWindow: Duration.millis(window) }),
      reportBatchItemFailures: true,
      maxConcurrency: this.maxConcurrency,
    });
    addRules(this, () => listAddedMappingRules(this.function, this));
  }

  override addTargets(addresses: Readonly<Record<string, string>>): void {
    super.addTargets(addresses);
    this.function.addEnvironment(environmentVariables.targets, this.formatTargets());
  }
}

/** Returns the construct that created a function, if it is a {@link LambdaQueue}. */
export function findLambdaQueue({ node: { scope } }: lambda.Function): LambdaQueue | undefined {
  const owner = scope instanceof NestedFunctionScope ? scope.owner : scope;
  return owner instanceof LambdaQueue ? owner : undefined;
}
