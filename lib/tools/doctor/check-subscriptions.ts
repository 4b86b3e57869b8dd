import { findDeadLetterArn } from '../../aws/sqs/queues.ts';
import { targets } from '../../core/stored/names.ts';
import { listSubscriptions } from './check-targets.ts';
import { type DoctorContext, importSns } from './context.ts';
import { collectFindings, createFinding, type Finding, type Resource } from './finding.ts';
import { checkSubscribedQueue } from './queue-rules.ts';

/**
 * Checks for `lanekeeper doctor` that the SNS topic for job events can deliver every event to each consumer's queue.
 * lanekeeper considers an event published as soon as the topic accepts it. If the event is lost between the topic and a
 * queue, lanekeeper therefore doesn't notice, and doesn't send it again.
 *
 * @param queues - the consumers' queues, whose ids are ARNs
 */
export async function checkSubscriptions(
  context: DoctorContext,
  queues: readonly Resource[],
): Promise<readonly Finding[]> {
  const id = context.targets[targets.events] ?? '';
  const isSnsArn = id.split(':')[2] === 'sns';
  if (queues.length === 0 || !isSnsArn) return [];
  const topic: Resource = { kind: 'topic', id, names: [targets.events] };
  const subscriptions = await listSubscriptions(context, topic);
  const sdk = await importSns();
  const sns = new sdk.SNSClient(context.config);

  async function checkConsumer(queue: Resource): Promise<readonly Finding[]> {
    const { SubscriptionArn } = subscriptions.find(({ Endpoint }) => Endpoint === queue.id) ?? {};
    if (SubscriptionArn === undefined) {
      // A consumer skips duplicates, but remembers processed events only for a limited time. A replay to all consumers
      // could therefore make the healthy ones process old events again, so we recommend `--for`.
      const problem = `is not subscribed to ${id}, so it gets no events. Subscribe it, then send what it missed with "lanekeeper outbox replay --since TIME --for CONSUMER". Without --for, the other consumers may process old events a second time`;
      return [createFinding(queue, 'subscription-missing', problem)];
    }
    const { Attributes = {} } = await context.access(topic, 'sns:GetSubscriptionAttributes', () =>
      sns.send(new sdk.GetSubscriptionAttributesCommand({ SubscriptionArn })),
    );
    // Check that SNS is allowed to send to the consumer's queue, and to the subscription's dead-letter queue.
    const deadLetters = findDeadLetterArn(Attributes);
    const receivers = deadLetters ? [queue, { ...queue, id: deadLetters, names: [] }] : [queue];
    const checks = receivers.map(async (each) =>
      checkSubscribedQueue(await context.readQueue(each), each, id),
    );
    return [...checkAttributes(queue, Attributes), ...(await collectFindings(checks))];
  }
  return collectFindings(queues.map(checkConsumer));
}

/** Checks the attributes of a queue's subscription for settings that make SNS drop events. */
function checkAttributes(
  queue: Resource,
  { RedrivePolicy, FilterPolicy }: Readonly<Record<string, string>>,
): Finding[] {
  const findings: Finding[] = [];
  if (!RedrivePolicy?.includes('deadLetterTargetArn')) {
    const problem =
      "has a subscription without a dead-letter queue, so SNS discards events that it can't deliver. Give the subscription a redrive policy with the queue's own dead-letter queue";
    findings.push(createFinding(queue, 'subscription-without-dead-letters', problem));
  }
  // A filter may be intended, so this is only a warning. But a *delta projection*, which adds up events in a table,
  // needs all events of a job. It treats an event that was filtered out as missing (a *gap*).
  if (FilterPolicy && FilterPolicy !== '{}') {
    const problem =
      'has a subscription with a filter policy, so it may not get every event. If the consumer calls deltaProjection(), which needs all events of a job, remove the filter policy';
    findings.push(createFinding(queue, 'subscription-filter', problem, 'warning'));
  }
  return findings;
}
