import { Duration } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { HandlerQueue, type HandlerQueueProps } from './handler-queue.ts';
import type { ContainerJobProps } from './props.ts';
import { resolveContainerLimits } from './queue-limits.ts';

/** The queue of a job with `runOn: 'container'`. */
export class ContainerQueue extends HandlerQueue {
  /** The longest `timeout` of its jobs. */
  readonly attemptTimeout: Duration;

  /** @internal */
  constructor(scope: Construct, id: string, props: ContainerJobProps & HandlerQueueProps) {
    const jobs = [props.job].flat();
    super(scope, id, resolveContainerLimits(jobs), props);
    const timeouts = jobs.map(({ timeout }) => timeout);
    this.attemptTimeout = Duration.millis(Math.ceil(Math.max(...timeouts)));
  }
}
