import {
  type App,
  aws_apigatewayv2 as apigateway,
  aws_apigatewayv2_authorizers as authorizers,
  CfnOutput,
  Duration,
  aws_apigatewayv2_integrations as integrations,
  aws_lambda as lambda,
  aws_logs as logs,
  aws_lambda_nodejs as nodejs,
  RemovalPolicy,
  Stack,
  Tags,
} from 'aws-cdk-lib';
import { Lanekeeper } from 'lanekeeper/infra';
import type { Stage } from './stage.ts';

/** These files of the package `vega-datasets` are bundled with the worker. */
const datasets = [
  'cars.json',
  'movies.json',
  'seattle-weather.csv',
  'flights-2k.json',
  'birdstrikes.csv',
];

const bundling: nodejs.BundlingOptions = {
  // The first condition bundles lanekeeper's sources. Naming it turns off esbuild's default, `module`.
  esbuildArgs: { '--conditions': 'lanekeeper-source,module' },
  banner: "import{createRequire}from'node:module';const require=createRequire(import.meta.url);",
  externalModules: ['@aws-sdk/*'],
};

/** Overrides for tests. */
export interface ExportStackOptions {
  /** @default 'lanekeeper.config.ts' */
  readonly config?: string;
  /** The timeout of the worker and the consumer. @default 1 minute */
  readonly timeout?: Duration;
}

/**
 * Creates the sample: export jobs behind an HTTP API with IAM authorization, and a catalogue built from their events.
 */
export function createExportStack(
  app: App,
  stage: Stage,
  { timeout, config = 'lanekeeper.config.ts' }: ExportStackOptions = {},
): Stack {
  const stack = new Stack(app, `lanekeeper-export-${stage}`, {
    description: 'The lanekeeper sample, which exports datasets as durable jobs',
  });
  Tags.of(stack).add('project', 'lanekeeper');
  Tags.of(stack).add('stage', stage);
  const environment = timeout && { TIMEOUT_SECONDS: String(timeout.toSeconds()) };
  const lanekeeper = new Lanekeeper(stack, 'Lanekeeper', {
    config,
    removalPolicy: getRemovalPolicy(stage),
    tracing: stage === 'prod',
    monitoring: stage === 'prod',
    functionDefaults: { bundling, ...(environment && { environment }) },
    functions: {
      export: { environment: { DATASETS_FOLDER: 'datasets' }, bundling: withDatasets() },
    },
  });
  const api = createApiFunction(stack, lanekeeper, stage);
  // LocalStack's core has no HTTP APIs.
  if (process.env['LANEKEEPER_EMULATOR'] !== 'localstack') createHttpApi(stack, api, stage);
  return stack;
}

function getRemovalPolicy(stage: Stage) {
  return stage === 'prod' ? RemovalPolicy.RETAIN : RemovalPolicy.DESTROY;
}

function withDatasets(): nodejs.BundlingOptions {
  return {
    ...bundling,
    commandHooks: {
      beforeInstall: () => [],
      beforeBundling: () => [],
      afterBundling: (inputDir, outputDir) => [
        `mkdir -p ${outputDir}/datasets`,
        ...datasets.map(
          (name) => `cp ${inputDir}/node_modules/vega-datasets/data/${name} ${outputDir}/datasets/`,
        ),
      ],
    },
  };
}

function createApiFunction(stack: Stack, lanekeeper: Lanekeeper, stage: Stage): lambda.Function {
  const handler = new nodejs.NodejsFunction(stack, 'Api', {
    entry: 'functions/export/api.ts',
    runtime: lambda.Runtime.NODEJS_24_X,
    timeout: Duration.seconds(29),
    memorySize: 512,
    bundling: {
      format: nodejs.OutputFormat.ESM,
      minify: true,
      sourceMap: true,
      ...bundling,
    },
    logGroup: createLogGroup(stack, 'ApiLogs', stage),
  });
  lanekeeper.grantSubmit(handler, ['export']);
  return handler;
}

function createHttpApi(stack: Stack, handler: lambda.Function, stage: Stage): void {
  const api = new apigateway.HttpApi(stack, 'Http', {
    description: 'Submits and cancels exports, and returns their status and results',
    defaultAuthorizer: new authorizers.HttpIamAuthorizer(),
    defaultIntegration: new integrations.HttpLambdaIntegration('Handler', handler),
    createDefaultStage: false,
  });
  const log = createLogGroup(stack, 'HttpLogs', stage);
  new apigateway.HttpStage(stack, 'HttpStage', {
    httpApi: api,
    stageName: '$default',
    autoDeploy: true,
    accessLogSettings: { destination: new apigateway.LogGroupLogDestination(log) },
  });
  new CfnOutput(stack, 'ApiUrl', { value: api.apiEndpoint });
}

function createLogGroup(stack: Stack, id: string, stage: Stage): logs.LogGroup {
  const retention = logs.RetentionDays.ONE_MONTH;
  return new logs.LogGroup(stack, id, { retention, removalPolicy: getRemovalPolicy(stage) });
}
