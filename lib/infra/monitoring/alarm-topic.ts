/*
 * Makes sure that our alarms can publish to the SNS topic that the user has passed as `alarmTopic`. CloudWatch accepts
 * any topic as an alarm's action. If CloudWatch turns out not to be allowed to publish there, nobody is notified, and
 * the error appears only in the alarm's history.
 *
 * A topic without a policy of its own has SNS's default policy, which admits CloudWatch and the other services of the
 * topic's account. A policy of ours would replace that default, and lock the other services out. So we never create a
 * policy, and only add our statement to a policy that the app has created.
 */

import {
  Annotations,
  ArnFormat,
  Aspects,
  aws_iam as iam,
  Resource,
  Stack,
  Stage,
  aws_sns as sns,
} from 'aws-cdk-lib';
import type { Construct, IConstruct } from 'constructs';
import { assertRules, type Rule } from '../../core/resources/queue-limits.ts';
import { admitService } from '../access/grants.ts';
import { findAwsManagedAlias } from '../access/keys.ts';
import { addRules, isKnown, listLocationRules } from '../checks/existing-resources.ts';

/**
 * Lets the alarms of the construct's account and region publish to a topic, and use its key.
 * @throws Failure `settings-conflict` if no policy can make that work
 */
export function grantAlarmTopic(scope: Construct, topic: sns.ITopic): void {
  checkAlarmTopic(scope, topic);
  const anyAlarm = Stack.of(scope).formatArn({
    service: 'cloudwatch',
    resource: 'alarm',
    resourceName: '*',
    arnFormat: ArnFormat.COLON_RESOURCE_NAME,
  });
  const allowAlarms = (actions: string[], resource: string) =>
    admitService('cloudwatch', actions, resource, { ArnLike: { 'aws:SourceArn': anyAlarm } });
  addToExistingPolicy(topic, allowAlarms(['sns:Publish'], topic.topicArn));

  const key = topic.masterKey;
  const useKey = allowAlarms(['kms:Decrypt', 'kms:GenerateDataKey*'], '*');
  if (key === undefined) return;
  // CDK can't change the policy of an imported key. In that case it adds no statement, and we warn the user.
  const { statementAdded } = key.addToResourcePolicy(useKey);
  if (statementAdded) return;
  Annotations.of(scope).addWarningV2(
    'lanekeeper:importedAlarmKey',
    `${key.node.path} is imported, so its own policy must allow kms:Decrypt and kms:GenerateDataKey* for cloudwatch.amazonaws.com. Otherwise every alarm is silent`,
  );
}

function checkAlarmTopic(scope: Construct, topic: sns.ITopic): void {
  const managedAlias = findAwsManagedAlias(topic.masterKey);
  assertRules([
    {
      holds: !topic.fifo,
      message: `alarmTopic (${topic.node.path}) is a FIFO topic, to which CloudWatch can't publish. Pass a standard topic`,
    },
    {
      holds: managedAlias === undefined,
      message: `alarmTopic (${topic.node.path}) is encrypted with ${managedAlias}, which CloudWatch may not use, so every alarm would be silent. Give the topic a key of your own`,
    },
    // The topic must be in the same region as the alarms.
    ...listLocationRules(scope, 'alarmTopic', { resource: topic, arn: topic.topicArn }, ['region']),
  ]);
  // These rules are checked only at synthesis, because the app may still add a policy to the topic.
  addRules(scope, () => listAccountRules(scope, topic));
}

/**
 * Requires a topic in another account to have a policy, because SNS's default policy admits only the alarms of the
 * topic's own account. Any policy will do, since `addToExistingPolicy` adds our statement or warns that it can't.
 */
function listAccountRules(scope: Construct, topic: sns.ITopic): Rule[] {
  const accounts = [topic.env.account, Stack.of(scope).account];
  // We can't see the policy of an imported topic, or compare accounts that are unknown until the deployment.
  if (!Resource.isOwnedResource(topic) || !accounts.every(isKnown)) return [];
  if (accounts[0] === accounts[1]) return [];
  return [
    {
      holds: topic.node.root.node.findAll().some((node) => isPolicyOf(topic, node)),
      message: `alarmTopic (${topic.node.path}) is in another account (${topic.env.account}) and has no policy that lets this account publish, so every alarm would be silent. lanekeeper can add that permission if CDK creates a policy for the topic. One way to get such a policy is to set enforceSSL: true on the topic`,
    },
  ];
}

/**
 * Adds the statement to the topic's policy, if the app has created one. We use a CDK aspect, which visits every
 * construct at synthesis, so that we also find a policy that the app adds after our construct.
 */
function addToExistingPolicy(topic: sns.ITopic, statement: iam.PolicyStatement): void {
  Aspects.of(Stage.of(topic) ?? topic.stack).add({
    visit(node) {
      if (!isPolicyOf(topic, node)) return;
      if (node.policyDocument instanceof iam.PolicyDocument)
        node.policyDocument.addStatements(statement);
      else
        Annotations.of(node).addWarningV2(
          'lanekeeper:alarmTopicPolicy',
          "lanekeeper can't add the permission for its alarms to this policy of the alarmTopic, because the policy is plain JSON instead of a PolicyDocument. Make sure that the policy allows sns:Publish for cloudwatch.amazonaws.com. Otherwise every alarm is silent",
        );
    },
  });
}

/** Whether a construct is a policy of the topic. */
function isPolicyOf(
  { topicArn }: sns.ITopic,
  node: IConstruct,
): node is sns.CfnTopicPolicy | sns.CfnTopicInlinePolicy {
  if (node instanceof sns.CfnTopicInlinePolicy) return node.topicArn === topicArn;
  // In a template that the app has loaded with `CfnInclude`, `topics` can be a parameter instead of an array.
  return node instanceof sns.CfnTopicPolicy && [node.topics].flat().includes(topicArn);
}
