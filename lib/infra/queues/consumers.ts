import { Annotations, aws_kms as kms, Names, Stack, aws_sns as sns } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { Project } from '../../plan/config/project.ts';
import { admitService } from '../access/grants.ts';
import type { SharedProps } from '../props.ts';
import type { HandlerQueue } from './handler-queue.ts';

/** SNS encrypts nothing unless it has a key. Its own key lets every publisher in the account use it without a grant. */
export function createFifoTopic(scope: Construct, id: string, props: SharedProps): sns.Topic {
  // CDK's own name would drop the hyphens of the stack's name, with which an operator's policy matches its resources.
  const format = { separator: '-', allowedSpecialCharacters: '-', maxLength: 200 };
  return new sns.Topic(scope, id, {
    topicName: `${Names.uniqueResourceName(scope, format)}-${id}`,
    fifo: true,
    // Lifts the limit of 3,000 messages a second. SNS then deduplicates per group, and an event never changes its
    // group.
    fifoThroughputScope: sns.FifoThroughputScope.MESSAGE_GROUP,
    contentBasedDeduplication: false,
    enforceSSL: true,
    masterKey: props.encryptionKey ?? kms.Alias.fromAliasName(scope, `${id}Key`, 'alias/aws/sns'),
  });
}

/**
 * Uses raw delivery, so that the body of a message is the event itself.
 *
 * SNS discards what it can't deliver, unless the subscription has a dead-letter queue (SNS developer guide, "Amazon SNS
 * dead-letter queues"). It gets that of the queue, so that the same alarm and the same redrive cover both.
 */
export function subscribe({ queue, deadLetters }: HandlerQueue, topic: sns.ITopic): void {
  const allowSns = (actions: string[], resource: string, sourceArn: string) =>
    admitService('sns', actions, resource, { ArnLike: { 'aws:SourceArn': sourceArn } });
  // CDK's `SqsSubscription` would name the topic in the key's policy. That is circular if the key encrypts the topic.
  const anyTopic = Stack.of(topic).formatArn({ service: 'sns', resource: '*' });
  for (const key of new Set([queue.encryptionMasterKey, deadLetters.encryptionMasterKey]))
    key?.addToResourcePolicy(allowSns(['kms:Decrypt', 'kms:GenerateDataKey'], '*', anyTopic));

  const { policyDependable } = queue.addToResourcePolicy(
    allowSns(['sqs:SendMessage'], queue.queueArn, topic.topicArn),
  );
  // This id must never change. CloudFormation would subscribe again, SNS would answer with the existing subscription,
  // and CloudFormation would then delete that as the old one.
  const subscription = new sns.Subscription(queue, 'EventsSubscription', {
    topic,
    protocol: sns.SubscriptionProtocol.SQS,
    endpoint: queue.queueArn,
    rawMessageDelivery: true,
    deadLetterQueue: deadLetters,
  });
  if (policyDependable) subscription.node.addDependency(policyDependable);
}

/** For a construct that creates its own topic. This is no error, because another stack may publish to that topic. */
export function warnOfUnknownJobs(scope: Construct, { workers, jobs }: Project): void {
  for (const { name, awaitedJobs } of workers)
    for (const job of awaitedJobs.filter((awaited) => !jobs.some((own) => own.name === awaited)))
      Annotations.of(scope).addWarningV2(
        'lanekeeper:unknownJob',
        `consumer "${name}" waits for job "${job}", which is not in its config, so it would get none of that job's events. Add the job to the config, or pass the topic of the job's stack as the prop topic. If that stack publishes to this construct's topic, acknowledge this warning`,
      );
}
