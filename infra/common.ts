// What both stacks share.
import {
  CfnOutput,
  Duration,
  aws_lambda as lambda,
  aws_logs as logs,
  aws_lambda_nodejs as nodejs,
  RemovalPolicy,
  type StackProps,
  aws_sns as sns,
} from 'aws-cdk-lib';
import type { Construct } from 'constructs';

/** Only `prod` has alarms, and keeps its data when the stack is deleted. */
export type Stage = 'dev' | 'prod';

export interface SampleProps extends StackProps {
  readonly stage: Stage;
  /** The variables of the sample's own code, such as `PARTNER_URL`. */
  readonly environment: Readonly<Record<string, string>>;
}

/** In this repository, `lanekeeper` must lead to its sources. Your own project doesn't need this. */
export const bundling: nodejs.BundlingOptions = {
  esbuildArgs: { '--conditions': 'lanekeeper-source,module' },
};

/** Returns a stage's settings for lanekeeper's constructs. In `prod`, it creates the topic that their alarms notify. */
export function createStageSettings(scope: Construct, stage: Stage) {
  if (stage === 'dev') return { removalPolicy: RemovalPolicy.DESTROY, monitoring: false } as const;
  const alarmTopic = new sns.Topic(scope, 'Alarms');
  new CfnOutput(scope, 'AlarmTopicArn', { value: alarmTopic.topicArn });
  return { alarmTopic, tracing: true };
}

export function getRemovalPolicy(stage: Stage): RemovalPolicy {
  return stage === 'prod' ? RemovalPolicy.RETAIN : RemovalPolicy.DESTROY;
}

/** Creates a function that lanekeeper doesn't manage, such as that of an API. */
export function createFunction(
  scope: Construct,
  id: string,
  { stage, ...props }: nodejs.NodejsFunctionProps & { readonly stage: Stage },
): lambda.Function {
  return new nodejs.NodejsFunction(scope, id, {
    runtime: lambda.Runtime.NODEJS_24_X,
    timeout: Duration.seconds(29),
    memorySize: 512,
    logGroup: createLogGroup(scope, `${id}Logs`, stage),
    bundling: {
      ...bundling,
      format: nodejs.OutputFormat.ESM,
      // Bundled CommonJS packages call `require`, which an ES module lacks.
      banner:
        "import{createRequire}from'node:module';const require=createRequire(import.meta.url);",
      // Lambda provides the SDK's clients, but not @smithy/*.
      externalModules: ['@aws-sdk/*'],
      minify: true,
      keepNames: true,
      sourceMap: true,
    },
    ...props,
  });
}

export function createLogGroup(scope: Construct, id: string, stage: Stage): logs.LogGroup {
  const retention = logs.RetentionDays.ONE_MONTH;
  return new logs.LogGroup(scope, id, { retention, removalPolicy: getRemovalPolicy(stage) });
}
