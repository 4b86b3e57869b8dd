import { Duration, aws_lambda as lambda, aws_sqs as sqs } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { assertRules, rangeRule } from '../../core/resources/queue-limits.ts';
import { relayStreamFilter, sizeLimits } from '../../core/resources/resources.ts';
import { relayMapping, timerMapping } from '../../plan/built-ins.ts';
import type { PlannedFunction } from '../../plan/plan.ts';
import { planWakeUpQueue } from '../../plan/topology.ts';
import { acknowledgeRule } from '../access/grants.ts';
import type { LanekeeperProps } from '../props.ts';
import { createBuiltInFunction } from './node-function.ts';

/** A built-in function and the event source mapping that invokes it. */
export interface Reader {
  readonly function: lambda.Function;
  readonly mapping: lambda.EventSourceMapping;
}

/** The relay reads the stream of the jobs table, and does the work that each write has left. */
export function createRelay(
  parent: Construct,
  planned: PlannedFunction,
  streamArn: string,
  props: LanekeeperProps,
): Reader {
  const { parallelizationFactor = relayMapping.parallelizationFactor } = props.relay ?? {};
  assertRules([rangeRule('parallelizationFactor', parallelizationFactor, 1, 10)], 'the relay');
  const scope = new Construct(parent, 'Relay');
  const handler = createBuiltInFunction(scope, planned, props);
  const mapping = new lambda.EventSourceMapping(scope, 'Mapping', {
    target: handler,
    eventSourceArn: streamArn,
    filters: [lambda.FilterCriteria.filter(relayStreamFilter)],
    startingPosition: lambda.StartingPosition[relayMapping.startingPosition],
    batchSize: relayMapping.batchSize,
    parallelizationFactor,
    retryAttempts: relayMapping.maximumRetryAttempts,
  });
  return { function: handler, mapping };
}

/**
 * The timer wakes waiting jobs, and does what the relay has missed. It runs every minute, and for the delayed messages
 * of its queue, which end the waits that are too short for the next run.
 */
export function createTimer(
  parent: Construct,
  planned: PlannedFunction,
  props: LanekeeperProps,
): Reader & { readonly queue: sqs.IQueue } {
  const queue = createWakeUpQueue(parent, props);
  const scope = new Construct(parent, 'Timer');
  const handler = createBuiltInFunction(scope, planned, props);
  const mapping = new lambda.EventSourceMapping(scope, 'Mapping', {
    target: handler,
    eventSourceArn: queue.queueArn,
    batchSize: timerMapping.batchSize,
    maxConcurrency: timerMapping.maximumConcurrency,
  });
  return { function: handler, mapping, queue };
}

function createWakeUpQueue(scope: Construct, props: LanekeeperProps): sqs.IQueue {
  const { encryptionKey, functions } = props;
  const { visibility, retention } = planWakeUpQueue().limits;
  const queue = new sqs.Queue(scope, 'WakeUps', {
    // Lambda refuses a mapping whose queue hides messages for less than the function's timeout.
    visibilityTimeout: functions?.['timer']?.timeout ?? Duration.millis(visibility),
    retentionPeriod: Duration.millis(retention),
    enforceSSL: true,
    encryption: encryptionKey ? sqs.QueueEncryption.KMS : sqs.QueueEncryption.SQS_MANAGED,
    ...(encryptionKey && { encryptionMasterKey: encryptionKey }),
  });
  // QueuePair explains why the size is set, and why in this way.
  (queue.node.defaultChild as sqs.CfnQueue).maximumMessageSize = sizeLimits.sqsMessage;
  const reason = 'The timer finds the job of a lost message in the table, so none needs a redrive.';
  acknowledgeRule(queue, 'AwsSolutions-SQS3', reason);
  return queue as sqs.IQueue;
}
