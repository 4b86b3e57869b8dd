// This file imports an optional SDK client, so load it with `importOptional`.

import {
  GetSubscriptionAttributesCommand,
  paginateListSubscriptionsByTopic,
  SNSClient,
  type Subscription,
} from '@aws-sdk/client-sns';
import { findDeadLetterArn } from '../../aws/sqs/queues.ts';
import { targets } from '../../core/resources/resources.ts';
import { queuePermissions } from './check-resources.ts';
import type { DoctorContext } from './context.ts';
import {
  catchAsFindings,
  type Finding,
  type Resource,
  resourceFailure,
  toFinding,
} from './finding.ts';
import { checkSubscribedQueue } from './queue-rules.ts';

/** Checks that the queues of consumers get every event of the topic. An event counts as published once the topic has it. */
export async function checkSubscriptions(
  context: DoctorContext,
  TopicArn: string,
  queues: readonly Resource[],
): Promise<readonly Finding[]> {
  const client = new SNSClient(context.config);
  const topic: Resource = { kind: 'topic', id: TopicArn, names: [targets.events] };
  const subscriptions: Subscription[] = [];
  await context.access(topic, 'sns:ListSubscriptionsByTopic', async () => {
    for await (const page of paginateListSubscriptionsByTopic({ client }, { TopicArn }))
      subscriptions.push(...(page.Subscriptions ?? []));
  });

  const findings: Finding[] = [];
  for (const queue of queues) {
    const { SubscriptionArn } = subscriptions.find(({ Endpoint }) => Endpoint === queue.id) ?? {};
    // SNS lists a deleted or unconfirmed subscription with its state in place of the ARN.
    if (SubscriptionArn?.startsWith('arn:')) {
      const { Attributes = {} } = await context.access(topic, 'sns:GetSubscriptionAttributes', () =>
        client.send(new GetSubscriptionAttributesCommand({ SubscriptionArn })),
      );
      findings.push(...checkAttributes(queue, Attributes));
      findings.push(
        ...(await checkDelivery(context, TopicArn, queue, findDeadLetterArn(Attributes))),
      );
    } else {
      const problem = `is not subscribed to ${TopicArn}, so it gets no events. Subscribe it, then send what it missed with "lanekeeper outbox replay"`;
      findings.push(toFinding('error', resourceFailure(queue, 'subscription-missing', problem)));
    }
  }
  return findings;
}

function checkAttributes(
  queue: Resource,
  { RedrivePolicy, FilterPolicy }: Readonly<Record<string, string>>,
): Finding[] {
  const findings: Finding[] = [];
  if (!RedrivePolicy?.includes('deadLetterTargetArn')) {
    const problem =
      "has a subscription without a dead-letter queue, so SNS discards events that it can't deliver. Give the subscription a redrive policy with the queue's own dead-letter queue";
    findings.push(
      toFinding('error', resourceFailure(queue, 'subscription-without-dead-letters', problem)),
    );
  }
  if (FilterPolicy && FilterPolicy !== '{}') {
    const problem =
      'has a subscription with a filter policy. Remove it if the consumer has a delta projection, which takes a filtered event for a gap';
    findings.push(toFinding('warning', resourceFailure(queue, 'subscription-filter', problem)));
  }
  return findings;
}

/** SNS must be able to send to the queue, and to the subscription's dead-letter queue. */
async function checkDelivery(
  context: DoctorContext,
  topicArn: string,
  queue: Resource,
  deadLetterArn: string | undefined,
): Promise<Finding[]> {
  const queues = deadLetterArn ? [queue, { ...queue, id: deadLetterArn, names: [] }] : [queue];
  const checks = queues.map((target) =>
    context
      .access(target, queuePermissions, () => context.readQueue(target.id))
      .then((attributes) => checkSubscribedQueue(attributes, target, topicArn), catchAsFindings),
  );
  return (await Promise.all(checks)).flat();
}
