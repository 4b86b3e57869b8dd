// Stacks for an account that already has resources and other apps. Like those in stacks.ts, tests must not change them.

import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import {
  type App,
  Duration,
  aws_dynamodb as dynamodb,
  aws_ec2 as ec2,
  aws_events as events,
  aws_iam as iam,
  aws_kms as kms,
  aws_lambda as lambda,
  aws_lambda_nodejs as nodejs,
  Stack,
  aws_s3 as s3,
  aws_sns as sns,
  aws_sqs as sqs,
} from 'aws-cdk-lib';
import { Lanekeeper, QueueFunction } from '../../lib/infra/index.ts';
import { archive, copy, defineAudit } from '../project/stacks/functions/jobs.ts';
import { formatValue } from './permissions.ts';
import { createApp, memoize, type TestProps, toProject, toTemplate } from './stacks.ts';

export const env = { account: '123456789012', region: 'eu-west-1' };
export const arn = (service: string, resource: string): string =>
  `arn:aws:${service}:${env.region}:${env.account}:${resource}`;

/** CDK's validation refuses a key whose id is no UUID. */
export const keyArn = arn('kms', 'key/11111111-1111-4111-8111-111111111111');

/** Makes the package's name lead to its sources. */
export const fromSources = { esbuildArgs: { '--conditions': 'lanekeeper-source,module' } };

/** All these stacks have the same handlers, which test/project/stacks deploys and runs. */
const getEntry = (name: string): string => `test/project/stacks/functions/${name}.ts`;

export function createRunnableLanekeeper(
  stack: Stack,
  { jobs = [copy, archive], consumers = [defineAudit('audit')], ...props }: TestProps,
): Lanekeeper {
  const project = toProject({ jobs, consumers }, ({ kind }) =>
    getEntry(kind === 'job' ? 'worker' : 'consumer'),
  );
  return new Lanekeeper(stack, 'Lanekeeper', { alarmTopic: false, ...props }, project);
}

export function importQueues(stack: Stack, name: string) {
  const importQueue = (id: string) =>
    sqs.Queue.fromQueueAttributes(stack, id, {
      queueArn: arn('sqs', `${id}.fifo`),
      keyArn: arn('kms', 'key/queues'),
    });
  return { queue: importQueue(name), deadLetterQueue: importQueue(`${name}-dead`) };
}

export const importVpc = (stack: Stack, id: string): ec2.IVpc =>
  ec2.Vpc.fromVpcAttributes(stack, `Vpc${id}`, {
    vpcId: `vpc-${id}`,
    availabilityZones: ['eu-west-1a'],
    privateSubnetIds: [`subnet-${id}`],
    privateSubnetRouteTableIds: [`rtb-${id}`],
  });

/** Imports everything that can be imported. The first job and the QueueFunction have existing roles. */
export function createExistingStack(
  app: App,
  tableStreamArn = arn('dynamodb', 'table/shop/stream/2026-01-01T00:00:00.000'),
  encryptionKeyArn = keyArn,
) {
  const stack = new Stack(app, 'Test', { env });
  const importRole = (name: string) => iam.Role.fromRoleName(stack, name, name);
  const securityGroups = [ec2.SecurityGroup.fromSecurityGroupId(stack, 'Group', 'sg-11111111')];
  const network = { vpc: importVpc(stack, '11111111'), securityGroups };
  const lanekeeper = createRunnableLanekeeper(stack, {
    functionDefaults: network,
    functions: {
      copy: { role: importRole('copier'), ...importQueues(stack, 'copy') },
      audit: importQueues(stack, 'audit'),
    },
    jobsTable: dynamodb.Table.fromTableAttributes(stack, 'Table', {
      tableArn: arn('dynamodb', 'table/shop'),
      tableStreamArn,
    }),
    bucket: s3.Bucket.fromBucketArn(stack, 'Bucket', 'arn:aws:s3:::shop-files'),
    topic: sns.Topic.fromTopicAttributes(stack, 'Topic', {
      topicArn: arn('sns', 'shop.fifo'),
      keyArn: arn('kms', 'key/topic'),
    }),
    encryptionKey: kms.Key.fromKeyArn(stack, 'Key', encryptionKeyArn),
    eventBus: events.EventBus.fromEventBusName(stack, 'Bus', 'shop'),
  });
  new QueueFunction(stack, 'Orders', {
    alarmTopic: false,
    entry: getEntry('orders'),
    role: importRole('shipper'),
    ...network,
    ...importQueues(stack, 'orders'),
  });
  return { stack, lanekeeper };
}

export const existingStack = memoize(() => {
  const { stack, lanekeeper } = createExistingStack(createApp());
  return { stack, lanekeeper, template: toTemplate(stack) };
});

export const parameterName = '/shop/jobs';
export const parameterContextKey = `ssm:account=${env.account}:parameterName=${parameterName}:region=${env.region}`;

/** Creates a stack in a new app, as the CDK CLI does after it has read the parameter. */
export function createStackWithParameter(value: string | undefined): Stack {
  return new Stack(createApp({ [parameterContextKey]: value }), 'Callers', { env });
}

export const createRole = (stack: Stack, id: string, service = 'lambda'): iam.Role =>
  new iam.Role(stack, id, { assumedBy: new iam.ServicePrincipal(`${service}.amazonaws.com`) });

/** The stack whose jobs the callers look up. */
export function createOwnerStack(app: App, encryptionKeyArn = keyArn): Stack {
  const stack = new Stack(app, 'Jobs', { env });
  createRunnableLanekeeper(stack, {
    parameterName,
    encryptionKey: kms.Key.fromKeyArn(stack, 'Key', encryptionKeyArn),
    monitoring: false,
  });
  return stack;
}

/** A task role, an alias and an imported function submit to the jobs of another app. */
export function createCallersStack(app: App) {
  const stack = new Stack(app, 'Callers', { env });
  const jobs = Lanekeeper.fromLookup(stack, 'Jobs', { parameterName });
  const api = new nodejs.NodejsFunction(stack, 'Api', {
    role: createRole(stack, 'ApiRole'),
    runtime: lambda.Runtime.NODEJS_26_X,
    entry: getEntry('api'),
    timeout: Duration.minutes(2),
  });
  const imported = lambda.Function.fromFunctionAttributes(stack, 'Imported', {
    functionArn: arn('lambda', 'function:legacy'),
    role: iam.Role.fromRoleName(stack, 'Legacy', 'legacy'),
  });
  for (const grantee of [createRole(stack, 'Task', 'ecs-tasks'), api.addAlias('live'), imported])
    jobs.grantSubmit(grantee);
  return { stack, jobs };
}

/** Logical ids stand in for the names that a deployment would choose. */
export const callersStack = memoize(() => {
  const [parameter] = Object.values(
    toTemplate(createOwnerStack(createApp())).findResources('AWS::SSM::Parameter', {
      Properties: { Name: parameterName },
    }),
  );
  const value = formatValue(parameter?.['Properties'].Value).replace(
    'ResultsBucket',
    'results-bucket',
  );
  const { stack, jobs } = createCallersStack(createApp({ [parameterContextKey]: value }));
  return { stack, jobs, template: toTemplate(stack) };
});

/** Writes a monorepo into an empty folder. The config is in one of its packages, and imports the jobs of another. */
export function createMonorepoStack(app: App, root: string): Stack {
  const files = {
    'package.json': '{"workspaces":["packages/*"]}',
    'package-lock.json': '{}',
    'packages/handlers/index.js': `export * from ${JSON.stringify(resolve(getEntry('jobs')))};`,
    'packages/jobs/audit.ts':
      "import { defineAudit } from 'handlers'; export default defineAudit('audit');",
    'packages/jobs/lanekeeper.config.ts': `
      import { archive, copy } from 'handlers';
      import audit from './audit.ts';
      export default { jobs: [copy, archive], consumers: [audit] };`,
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
  mkdirSync(join(root, 'node_modules'));
  symlinkSync(join(root, 'packages/handlers'), join(root, 'node_modules/handlers'));
  symlinkSync(resolve('.'), join(root, 'node_modules/lanekeeper'));
  for (const name of ['.bin', 'esbuild'])
    symlinkSync(resolve('node_modules', name), join(root, 'node_modules', name));

  const stack = new Stack(app, 'Monorepo');
  new Lanekeeper(stack, 'Lanekeeper', {
    monitoring: false,
    config: join(root, 'packages/jobs/lanekeeper.config.ts'),
    functionDefaults: {
      bundling: fromSources,
      projectRoot: root,
      depsLockFilePath: join(root, 'package-lock.json'),
    },
  });
  return stack;
}
