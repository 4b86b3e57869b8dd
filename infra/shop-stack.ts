import {
  aws_apigatewayv2 as apigateway,
  aws_apigatewayv2_authorizers as authorizers,
  CfnOutput,
  aws_apigatewayv2_integrations as integrations,
  type aws_lambda as lambda,
  type aws_lambda_nodejs as nodejs,
  Stack,
} from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { Lanekeeper, QueueFunction } from 'lanekeeper/infra';
import {
  bundling,
  createFunction,
  createLogGroup,
  createStageSettings,
  type SampleProps,
  type Stage,
} from './common.ts';

/** The handler for shipments, everything in lanekeeper.config.ts, and the HTTP API of the exports. */
export class ShopStack extends Stack {
  constructor(scope: Construct, id: string, { stage, environment, ...props }: SampleProps) {
    super(scope, id, props);
    const settings = createStageSettings(this, stage);

    const shipments = new QueueFunction(this, 'Shipments', {
      ...settings,
      entry: 'functions/shipments/handler.ts',
      environment,
      bundling,
    });
    new CfnOutput(this, 'ShipmentsUrl', { value: shipments.queue.queueUrl });

    const lanekeeper = new Lanekeeper(this, 'Lanekeeper', {
      ...settings,
      functionDefaults: { environment, bundling },
      functions: {
        export: {
          environment: { DATASETS_FOLDER: 'datasets' },
          bundling: { commandHooks: copyDatasets },
        },
      },
    });
    new CfnOutput(this, 'RequestsUrl', { value: lanekeeper.queue('requests').queueUrl });

    const api = createFunction(this, 'Api', { entry: 'functions/export/api.ts', stage });
    lanekeeper.grantSubmit(api, ['export']);
    // LocalStack's core has no HTTP APIs.
    if (process.env['LANEKEEPER_EMULATOR'] !== 'localstack') createHttpApi(this, api, stage);
  }
}

const datasets = [
  'cars.json',
  'movies.json',
  'seattle-weather.csv',
  'flights-2k.json',
  'birdstrikes.csv',
];

/** Adds some files of the package `vega-datasets` to a bundle. */
const copyDatasets: nodejs.ICommandHooks = {
  beforeInstall: () => [],
  beforeBundling: () => [],
  afterBundling: (inputDir, outputDir) => [
    `mkdir -p "${outputDir}/datasets"`,
    ...datasets.map(
      (name) => `cp "${inputDir}/node_modules/vega-datasets/data/${name}" "${outputDir}/datasets"`,
    ),
  ],
};

function createHttpApi(scope: Construct, handler: lambda.Function, stage: Stage): void {
  const api = new apigateway.HttpApi(scope, 'Http', {
    description: 'Submits and cancels exports, and returns their status and results',
    defaultAuthorizer: new authorizers.HttpIamAuthorizer(),
    defaultIntegration: new integrations.HttpLambdaIntegration('Handler', handler),
    createDefaultStage: false,
  });
  const log = createLogGroup(scope, 'HttpLogs', stage);
  new apigateway.HttpStage(scope, 'HttpStage', {
    httpApi: api,
    stageName: '$default',
    autoDeploy: true,
    accessLogSettings: { destination: new apigateway.LogGroupLogDestination(log) },
  });
  new CfnOutput(scope, 'ApiUrl', { value: api.apiEndpoint });
}
