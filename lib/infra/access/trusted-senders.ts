import { aws_iam as iam, type aws_lambda as lambda, type aws_sqs as sqs, Token } from 'aws-cdk-lib';
import { settingFailure } from '../../core/failure.ts';
import type { Deployment } from '../deployment.ts';

/**
 * Denies commands and events from all but the relay, the timer and the trusted senders, whatever the IAM policies
 * of the account allow. Events are not signed, so only this tells a consumer that an event is genuine.
 */
export function restrictSenders(deployment: Deployment, trustedSenders: readonly string[]): void {
  for (const sender of trustedSenders) checkSender(sender);
  const { topic, workers, relay, timer } = deployment;
  const trust = (...owners: readonly ({ readonly function: lambda.Function } | undefined)[]) => ({
    'aws:PrincipalArn': [
      ...trustedSenders,
      ...owners.flatMap((owner) => owner?.function.role?.roleArn ?? []),
    ],
  });
  const restrict = (queue: sqs.IQueue, senders: Parameters<typeof denyToOthers>[2]) =>
    queue.addToResourcePolicy(denyToOthers('sqs:SendMessage', queue.queueArn, senders));

  const publishers = trust(relay, timer);
  topic?.addToResourcePolicy(denyToOthers('sns:Publish', topic.topicArn, publishers));
  if (timer) restrict(timer.queue, publishers);
  for (const { planned, construct } of workers) {
    const consumer = 'function' in construct ? construct : undefined;
    if (planned.kind === 'job') restrict(construct.queue, publishers);
    if (planned.kind === 'consumer' && topic)
      restrict(construct.queue, { ...trust(consumer), 'aws:SourceArn': [topic.topicArn] });
  }
}

/** `aws:PrincipalArn` is the ARN of a role, never that of its session (IAM user guide, "Global condition keys"). */
function checkSender(sender: string): void {
  if (Token.isUnresolved(sender) || /^arn:[^:]+:iam::[^:]+:./.test(sender)) return;
  throw settingFailure(
    `trustedSenders must have ARNs of IAM roles or users, such as arn:aws:iam::123456789012:role/on-call, got "${sender}"`,
  );
}

/** The statement applies to a request that matches none of the keys in `senders`. */
function denyToOthers(
  action: string,
  resource: string,
  senders: Readonly<Record<string, readonly string[]>>,
): iam.PolicyStatement {
  return new iam.PolicyStatement({
    sid: 'OnlyTrustedSenders',
    effect: iam.Effect.DENY,
    principals: [new iam.AnyPrincipal()],
    actions: [action],
    resources: [resource],
    conditions: { ArnNotLike: senders },
  });
}
