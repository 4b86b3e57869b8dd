import type { InvocationScope } from '../core/invocation-scope.ts';
import { durations } from '../core/resources.ts';
import { add, type Duration, min, zero } from '../core/time.ts';
import type { WorkerLink } from '../invocation/worker-link.ts';
import type { Visibility, VisibilityChange } from '../ports/visibility.ts';
import { spaceOutFollowers } from './receives.ts';
import type { StoppedGroup } from './run-batch.ts';
import type { Message } from './sqs-messages.ts';

/** `ChangeMessageVisibilityBatch` takes up to 10 messages. */
const maxChangesPerRequest = 10;

/** SQS counts its limit of 12 hours from the receive, which may be as long ago as an invocation can last. */
const longestDelay = (durations.maxVisibilityTimeout - durations.maxFunctionTimeout) as Duration;

/** Signing hundreds of requests at once would block the event loop, and with it the response. */
const maxParallelRequests = 10;

/**
 * Creates the function that sets the visibility timeouts of the stopped groups of one invocation. It never throws.
 *
 * The groups share their requests: changes collect while one request is under way, and more run beside it only if there
 * are enough changes to fill them. If a request fails or there is no time for it, nothing is lost, because the queue's
 * own visibility timeout applies.
 */
export function createGroupDelayer(
  visibility: Visibility,
  maxReceiveCount: number,
): (group: StoppedGroup<Message<string>>, scope: InvocationScope) => Promise<void> {
  const plan = createPlanner(maxReceiveCount);
  const pending: VisibilityChange[] = [];
  let senders = 0;
  return async (group, scope) => {
    pending.push(...plan(group));
    if (senders === maxParallelRequests || pending.length <= senders * maxChangesPerRequest) return;
    senders += 1;
    // Other groups that stop at this moment add their changes first.
    await Promise.resolve();
    while (pending.length > 0 && scope.isOpen()) {
      const changes = pending.splice(0, maxChangesPerRequest);
      try {
        // All records of an event come from the same queue.
        await visibility.changeVisibility(group.head.record.eventSourceARN, changes);
      } catch {
        // The next request may still succeed.
      }
    }
    senders -= 1;
  };
}

/** The groups for which an invocation had no time wait behind each other, so they are spaced out like followers. */
function createPlanner(maxReceiveCount: number) {
  let delay: Duration | undefined;
  return (group: StoppedGroup<Message<string>>): readonly VisibilityChange[] => {
    if (group.outcome.kind === 'not-started')
      [delay] =
        delay === undefined
          ? [zero]
          : spaceOutFollowers(delay, [group.head.record], maxReceiveCount);
    return planVisibility(group, maxReceiveCount, delay);
  };
}

/** Creates the function that leaves the delay to a worker, which also holds the rest of the group. */
export function createWorkerDelayer(
  worker: WorkerLink,
): (group: StoppedGroup<Message<string>>) => Promise<void> {
  return async (group) => {
    const [change] = planVisibility(group, worker.maxReceiveCount);
    if (change !== undefined) worker.setRetryDelay(change.timeout, group.head.id);
  };
}

/**
 * Decides when SQS redelivers the remaining messages of a group.
 *
 * The head, which stopped the group, returns after its own delay and the rest 3 seconds later. So it is usually retried
 * alone, and the receive count of the others doesn't rise. Messages for which there was no time return after
 * `unstartedDelay`. In both cases, the rest returns later if it is running out of receives.
 */
export function planVisibility(
  { head, outcome, rest }: StoppedGroup<Message<string>>,
  maxReceiveCount: number,
  unstartedDelay = zero,
): readonly VisibilityChange[] {
  const delay = outcome.kind === 'not-started' ? unstartedDelay : outcome.delay;
  if (delay === undefined) return [];
  const restDelay = outcome.kind === 'not-started' ? delay : add(delay, durations.followerDelay);
  const followers = rest.map(({ record }) => record);
  const delays = [delay, ...spaceOutFollowers(restDelay, followers, maxReceiveCount)];
  return [head, ...rest].map((message, index) => buildChange(message, delays[index] ?? delay));
}

function buildChange({ record }: Message<string>, delay: Duration): VisibilityChange {
  return { receiptHandle: record.receiptHandle, timeout: min(delay, longestDelay) };
}
