import { Fn, aws_iam as iam, aws_kms as kms, Stack, aws_sns as sns, Token } from 'aws-cdk-lib';
import { Match } from 'aws-cdk-lib/assertions';
import { describe, expect, it } from 'vitest';
import { QueueFunction } from '../../../lib/infra/index.ts';
import { arn, env } from '../company-stacks.ts';
import { formatValue } from '../permissions.ts';
import { createApp, createLanekeeper, entry, toTemplate } from '../stacks.ts';

const createStack = () => new Stack(createApp(), 'Test', { env });
const addWorker = (stack: Stack, alarmTopic: sns.ITopic, id = 'Orders') =>
  new QueueFunction(stack, id, { entry, alarmTopic });

/** Lists what the policies of topics and keys allow to CloudWatch, as `actions for source`. */
function listAlarmRights(stack: Stack): string[] {
  const template = toTemplate(stack);
  return ['AWS::SNS::TopicPolicy', 'AWS::KMS::Key']
    .flatMap((type) => Object.values(template.findResources(type)))
    .flatMap(({ Properties }) => (Properties.PolicyDocument ?? Properties.KeyPolicy).Statement)
    .filter(({ Principal }) => Principal.Service === 'cloudwatch.amazonaws.com')
    .map(
      ({ Action, Condition }) => `${Action} for ${formatValue(Condition.ArnLike['aws:SourceArn'])}`,
    );
}

const alarms = `arn:AWS::Partition:cloudwatch:${env.region}:${env.account}:alarm:*`;
const publish = `sns:Publish for ${alarms}`;
const encrypt = `kms:Decrypt,kms:GenerateDataKey* for ${alarms}`;

describe('CloudWatch may notify an alarm topic', () => {
  it('that demands TLS and shares its key with the construct', () => {
    const stack = createStack();
    const key = new kms.Key(stack, 'Key');
    const alarmTopic = new sns.Topic(stack, 'Alarms', { enforceSSL: true, masterKey: key });
    createLanekeeper({ alarmTopic, encryptionKey: key }, stack);

    expect(listAlarmRights(stack)).toEqual([publish, encrypt]);
  });

  it.each<[string, (topic: sns.Topic) => unknown]>([
    ['a grant', (topic) => topic.grantPublish(new iam.ServicePrincipal('events.amazonaws.com'))],
    [
      'a TopicPolicy',
      (topic) => new sns.TopicPolicy(topic.stack, 'Policy', { topics: [topic], enforceSSL: true }),
    ],
  ])('that gets its policy later, from %s', (_, addPolicy) => {
    const stack = createStack();
    const topic = new sns.Topic(stack, 'Alarms');
    addWorker(stack, topic);
    addPolicy(topic);

    expect(listAlarmRights(stack)).toEqual([publish]);
  });

  it('in another stack, with one statement for all constructs', () => {
    const stack = createStack();
    const shared = new Stack(stack.node.root, 'Shared', { env });
    const masterKey = new kms.Key(shared, 'Key').addAlias('alarms');
    const topic = new sns.Topic(shared, 'Alarms', { enforceSSL: true, masterKey });
    for (const id of ['Orders', 'Refunds']) addWorker(stack, topic, id);

    expect(listAlarmRights(shared)).toEqual([publish, encrypt]);
  });

  it('in another account, if it has a policy', () => {
    const addTopic = (enforceSSL: boolean) => () => {
      const stack = createStack();
      const shared = new Stack(stack.node.root, 'Shared', {
        env: { ...env, account: '222222222222' },
      });
      addWorker(stack, new sns.Topic(shared, 'Alarms', { topicName: 'alarms', enforceSSL }));
      return listAlarmRights(shared);
    };

    expect(addTopic(true)()).toEqual([publish]);
    expect(addTopic(false)).toThrow('is in another account (222222222222) and has no policy');
  });

  it('beside a policy whose topics are known only at deployment', () => {
    const stack = createStack();
    addWorker(stack, new sns.Topic(stack, 'Alarms', { enforceSSL: true }));
    new sns.CfnTopicPolicy(stack, 'Other', {
      topics: Token.asAny(Fn.split(',', Fn.importValue('topics'))) as never,
      policyDocument: { Statement: [] },
    });

    expect(listAlarmRights(stack)).toEqual([publish]);
  });

  it('by the default policy of SNS, which the construct does not replace', () => {
    const stack = createStack();
    addWorker(stack, new sns.Topic(stack, 'Alarms'));

    toTemplate(stack).resourcePropertiesCountIs('AWS::SNS::TopicPolicy', Match.anyValue(), 0);
  });
});

describe('an alarm topic that CloudWatch cannot notify', () => {
  const withKey = (masterKey: kms.IKey) => new sns.Topic(masterKey.stack, 'Alarms', { masterKey });

  it.each<[string, (stack: Stack) => sns.ITopic]>([
    ['is a FIFO topic', (stack) => new sns.Topic(stack, 'Alarms', { fifo: true })],
    [
      'is encrypted with alias/aws/sns',
      (stack) => withKey(kms.Alias.fromAliasName(stack, 'Key', 'alias/aws/sns')),
    ],
    [
      'is encrypted with alias/aws/sns',
      (stack) => withKey(kms.Key.fromKeyArn(stack, 'Key', arn('kms', 'alias/aws/sns'))),
    ],
    [
      'is in the region us-east-1',
      (stack) => sns.Topic.fromTopicArn(stack, 'Alarms', 'arn:aws:sns:us-east-1:123456789012:a'),
    ],
  ])('is refused if it %s', (message, createTopic) => {
    const stack = createStack();

    expect(() => addWorker(stack, createTopic(stack))).toThrow(message);
  });

  it('gets a warning if it has an inline policy', () => {
    const stack = createStack();
    const topic = new sns.Topic(stack, 'Alarms');
    addWorker(stack, topic);
    const props = { topicArn: topic.topicArn, policyDocument: {} };
    const { node } = new sns.CfnTopicInlinePolicy(stack, 'Policy', props);
    toTemplate(stack);

    expect(node.metadata).toContainEqual(
      expect.objectContaining({
        data: expect.stringContaining('Make sure that the policy allows sns:Publish'),
      }),
    );
  });

  it('gets a warning if its key is imported', () => {
    const stack = createStack();
    const { node } = addWorker(
      stack,
      withKey(kms.Key.fromKeyArn(stack, 'Key', arn('kms', 'key/a'))),
    );

    expect(node.metadata).toContainEqual(
      expect.objectContaining({
        type: 'aws:cdk:warning',
        data: expect.stringMatching(/Test\/Key is imported.*cloudwatch.amazonaws.com/),
      }),
    );
  });
});
