// What the constructs do differently if `LANEKEEPER_EMULATOR` is set. docs/guides/test-on-localstack.md lists it.

import {
  Annotations,
  Aws,
  CfnRule,
  CustomResource,
  Duration,
  Fn,
  aws_lambda as lambda,
  type aws_lambda_nodejs as nodejs,
  type aws_sns as sns,
} from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { type Emulator, emulators, hasCustomEndpoint, readEmulator } from '../aws/emulators.ts';
import { fatal } from '../core/failures/failure.ts';
import { emulatorAccount } from '../core/resources/resources.ts';
import { isInstalled, listMissingClients } from '../plan/own-files.ts';
import type { MonitoringProps } from './props.ts';

const differences: Readonly<Record<Emulator, string>> = {
  ministack: 'A custom resource makes its topics FIFO topics',
  localstack:
    'Its bucket stays when the stack is deleted, and long lists of names stay in variables',
};

/** On an emulator, makes the synthesis say what is left out, and returns the props without monitoring. */
export function adaptToEmulator<Props extends MonitoringProps>(
  scope: Construct,
  props: Props,
): Props {
  const emulator = readEmulator();
  if (emulator === undefined) {
    if (hasCustomEndpoint())
      Annotations.of(scope).addInfo(
        `AWS_ENDPOINT_URL is set. If that is an emulator, set LANEKEEPER_EMULATOR to ${emulators.join(' or ')}, or the deployment may hang.`,
      );
    return props;
  }
  Annotations.of(scope).addInfo(
    `Built for ${emulator}, without monitoring (alarms, metrics and the dashboard) and without the function that empties the bucket. Its functions include the AWS SDK. ${differences[emulator]}.`,
  );
  keepOffAws(scope, emulator);
  return { ...props, monitoring: false, alarmTopic: undefined, dashboard: undefined };
}

/**
 * The template can reach AWS although `AWS_ENDPOINT_URL` was set, for example by a later `cdk deploy --app cdk.out`.
 * It would delete the alarms there, so a rule makes CloudFormation refuse it.
 */
function keepOffAws(scope: Construct, emulator: Emulator): void {
  new CfnRule(scope, 'OnlyOnEmulator').addAssertion(
    Fn.conditionEquals(Aws.ACCOUNT_ID, emulatorAccount),
    `This template was built for ${emulator} and has no alarms, so only the account ${emulatorAccount} takes it. For AWS, synthesize it again without LANEKEEPER_EMULATOR`,
  );
}

/** Lambda provides the AWS SDK, but an emulator may not. So there, a function's bundle includes it. */
export function adaptBundling(bundling: nodejs.BundlingOptions): nodejs.BundlingOptions {
  if (readEmulator() === undefined) return bundling;
  const externalModules = [
    ...(bundling.externalModules ?? []).filter((name) => !name.startsWith('@aws-sdk/')),
    // A bundle can refer to these clients without ever loading them.
    ...listMissingClients(),
  ];
  return { ...bundling, bundleAwsSDK: false, externalModules };
}

/** Returns the log group that gets a function's lines. LocalStack ignores `LoggingConfig`, and uses the default. */
export function findLogGroupName({ functionName, logGroup }: lambda.Function): string {
  return readEmulator() === 'localstack' ? `/aws/lambda/${functionName}` : logGroup.logGroupName;
}

/**
 * The functions of a `Lanekeeper` publish events, so on an emulator their bundles need the client for SNS.
 * @throws Failure `package-missing`
 */
export function requireSnsClient(): void {
  if (readEmulator() === undefined || isInstalled('@aws-sdk/client-sns')) return;
  throw fatal(
    'package-missing',
    'on an emulator, the functions include the AWS SDK. Run: npm install -D @aws-sdk/client-sns',
  );
}

/** MiniStack checks no signature. It reads only the account, the region and the service from that header. */
const setFifoAttribute = `
exports.handler = async ({ RequestType, ResourceProperties: { TopicArn }, ResponseURL, StackId, RequestId, LogicalResourceId }) => {
  const [, , , region, account] = TopicArn.split(':');
  const response = await fetch(process.env.AWS_ENDPOINT_URL, {
    method: 'POST',
    headers: { authorization: 'AWS4-HMAC-SHA256 Credential=' + [account, '20260101', region, 'sns/aws4_request'].join('/') },
    body: new URLSearchParams({ Action: 'SetTopicAttributes', TopicArn, AttributeName: 'FifoTopic', AttributeValue: 'true' }),
  });
  const Status = response.ok || RequestType === 'Delete' ? 'SUCCESS' : 'FAILED';
  const answer = { Status, Reason: await response.text(), PhysicalResourceId: TopicArn, StackId, RequestId, LogicalResourceId };
  await fetch(ResponseURL, { method: 'PUT', body: JSON.stringify(answer) });
};`;

/** MiniStack's CloudFormation ignores the property `FifoTopic`, so events would lose their message groups. */
export function adaptTopic(scope: Construct, topic: sns.ITopic | undefined): void {
  if (topic === undefined || readEmulator() !== 'ministack') return;
  const { functionArn } = new lambda.SingletonFunction(scope, 'FifoTopicFunction', {
    uuid: 'Lanekeeper',
    lambdaPurpose: 'FifoTopics',
    runtime: new lambda.Runtime('nodejs24.x', lambda.RuntimeFamily.NODEJS, {
      supportsInlineCode: true,
    }),
    handler: 'index.handler',
    code: lambda.Code.fromInline(setFifoAttribute),
    timeout: Duration.minutes(1),
  });
  new CustomResource(scope, 'FifoTopic', {
    serviceToken: functionArn,
    properties: { TopicArn: topic.topicArn },
  });
}
