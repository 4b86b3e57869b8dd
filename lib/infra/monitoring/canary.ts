import { Duration, type aws_sns as sns } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { permanent } from '../../core/failure.ts';
import { slowCanary } from '../../core/metrics.ts';
import { durations } from '../../core/resources.ts';
import { formatDuration } from '../../core/time.ts';
import type { PlannedWorker } from '../../plan/plan.ts';
import { adaptTopic } from '../emulator.ts';
import type { LanekeeperProps } from '../props.ts';
import { createFifoTopic } from '../queues/consumers.ts';
import type { HandlerQueueProps } from '../queues/handler-queue.ts';
import { LambdaQueue } from '../queues/lambda-queue.ts';
import { toFunctionProps, type Worker } from '../queues/workers.ts';

/** Runs an empty job on a schedule. It has its own queue, function and topic, so consumers never receive its events. */
export class Canary extends Construct {
  /** Submits the job, runs it and receives its event. */
  readonly worker: Worker & { readonly construct: LambdaQueue };
  readonly topic: sns.Topic;
  /** An alarm fires if the event takes this long to arrive. */
  readonly timeout: Duration;

  constructor(
    scope: Construct,
    id: string,
    planned: PlannedWorker,
    props: LanekeeperProps & Pick<HandlerQueueProps, 'storage'>,
  ) {
    super(scope, id);
    const { timeout = Duration.millis(durations.canaryTimeout) } = props.canary || {};
    checkTimeout(timeout.toMilliseconds());
    this.timeout = timeout;

    const construct = new LambdaQueue(this, 'Worker', { ...props, ...toFunctionProps(planned) });
    this.worker = { planned, construct };
    this.topic = createFifoTopic(this, 'Events', props);
    adaptTopic(this, this.topic);
  }
}

/** Other timeouts would have no effect: a fast canary writes no metric, and the doctor reports an overdue canary anyway. */
function checkTimeout(milliseconds: number): void {
  if (milliseconds >= slowCanary && milliseconds <= durations.canaryOverdue) return;
  throw permanent(
    'settings-conflict',
    `canary.timeout must be between ${formatDuration(slowCanary)} and ${formatDuration(durations.canaryOverdue)}, got ${milliseconds} ms`,
  );
}
