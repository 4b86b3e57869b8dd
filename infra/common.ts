// Helpers for the two CDK stacks of the sample app, shop-stack.ts and orders-stack.ts.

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
  /** The environment variables that the sample's own code reads, such as `PARTNER_URL`. */
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Makes esbuild resolve imports of `lanekeeper` to the TypeScript sources in this repository, instead of the compiled
 * package. Your own project doesn't need this.
 */
export const bundling: nodejs.BundlingOptions = {
  esbuildArgs: { '--conditions': 'lanekeeper-source,module' },
};

/** Returns a stage's settings for lanekeeper's constructs. In `prod`, it also creates an SNS topic for the alarms. */
export function createStageSettings(scope: Construct, stage: Stage) {
  if (stage === 'dev') return { removalPolicy: RemovalPolicy.DESTROY, monitoring: false } as const;
  const alarmTopic = new sns.Topic(scope, 'Alarms');
  new CfnOutput(scope, 'AlarmTopicArn', { value: alarmTopic.topicArn });
  return { alarmTopic, tracing: true };
}

export function getRemovalPolicy(stage: Stage): RemovalPolicy {
  return stage === 'prod' ? RemovalPolicy.RETAIN : RemovalPolicy.DESTROY;
}

/** Creates a Lambda function that lanekeeper doesn't manage, such as the handler of an API. */
export function createFunction(
  scope: Construct,
  id: string,
  { stage, ...props }: nodejs.NodejsFunctionProps & { readonly stage: Stage },
): lambda.Function {
  return new nodejs.NodejsFunction(scope, id, {
    // The sample is also deployed to LocalStack, which has no newer runtime.
    runtime: lambda.Runtime.NODEJS_24_X,
    timeout: Duration.seconds(29),
    memorySize: 512,
    logGroup: createLogGroup(scope, `${id}Logs`, stage),
    bundling: {
      ...bundling,
      format: nodejs.OutputFormat.ESM,
      // An ES module has no `require`, so we define it for the CommonJS packages in the bundle.
      banner:
        "import{createRequire}from'node:module';const require=createRequire(import.meta.url);",
      // We leave out the AWS SDK's clients, which Lambda provides. It doesn't provide @smithy/*, so that is bundled.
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
