// What CDK and Terraform would deploy: real bundles, with the variables of the template or the manifest.

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { App, aws_lambda as lambda, Stack } from 'aws-cdk-lib';
import { mapValues } from '../../../lib/core/values/json.ts';
import type { Lanekeeper } from '../../../lib/infra/index.ts';
import { formatTemplateValue, type TemplateValue } from '../../../lib/infra/template-values.ts';
import type { createManifest } from '../../../lib/plan/manifest.ts';
import { toTemplate } from '../../infra/stacks.ts';
import { runCli } from '../../support/cli.ts';
import { fillPlaceholders } from '../../support/placeholders.ts';
import { type AwsStub, formatArn } from './aws-stub.ts';

/** A function or a container. */
export interface Deployed {
  /** As in the manifest, such as `queue-orders` or `relay`. */
  readonly id: string;
  readonly bundle: string;
  readonly environment: Readonly<Record<string, string>>;
  /** A container has none. */
  readonly timeoutSeconds?: number;
}

/** Lets `lanekeeper` stand for the sources of this repository. */
export const bundling = {
  esbuildArgs: { '--conditions': 'lanekeeper-source,module', '--log-level': 'error' },
};

/** The bundles go into the project, where they find the AWS SDK. */
export const createBundlingApp = (config: string) =>
  new App({ outdir: join(dirname(config), 'cdk.out') });

/** CDK doesn't bundle for containers, so each runs its entry as it is. */
export function readTemplate(lanekeeper: Lanekeeper, aws: AwsStub): Deployed[] {
  const stack = Stack.of(lanekeeper);
  const { Resources } = toTemplate(stack).toJSON();
  const formatReference = (id = '', attribute?: string) =>
    formatAddress(aws, { id, ...Resources[id] }, attribute);
  const fill = (variables: Record<string, TemplateValue> = {}) =>
    mapValues(variables, (value) => formatTemplateValue(value, formatReference));

  const { plan, builtIns } = lanekeeper.deployment;
  const containers = plan.workers.filter(({ runOn }) => runOn === 'container');
  const onLambda = plan.workers.filter(({ runOn }) => runOn === 'lambda');
  const ids = new Map<unknown, string>([
    ...Object.entries(builtIns).map(([id, handler]) => [handler, id] as const),
    ...onLambda.map(({ id, name }) => [lanekeeper.function(name), id] as const),
  ]);
  const functions = stack.node.findAll().filter((each) => each instanceof lambda.Function);
  return [
    ...functions.map((handler) => {
      const logicalId = stack.getLogicalId(handler.node.defaultChild as lambda.CfnFunction);
      const { Code, Environment, Timeout } = Resources[logicalId].Properties;
      return {
        id: ids.get(handler) ?? handler.node.path,
        bundle: `${App.of(stack)?.outdir}/asset.${Code.S3Key.replace('.zip', '')}/index.mjs`,
        environment: fill(Environment?.Variables),
        timeoutSeconds: Timeout,
      };
    }),
    ...containers.map(({ id, name, entry }) => ({
      id,
      bundle: entry,
      environment: fill(stack.resolve(lanekeeper.workerEnvironment(name))),
    })),
  ];
}

interface Resource {
  readonly id: string;
  readonly Type?: string;
  readonly Properties?: { readonly FifoQueue?: boolean };
}

/** Returns what CloudFormation would give for `Ref`, or for an attribute. */
function formatAddress(aws: AwsStub, { id, Type, Properties }: Resource, attribute?: string) {
  if (Type === 'AWS::SNS::Topic') return formatArn('sns', `${id}.fifo`);
  if (Type === 'AWS::Events::EventBus') return formatArn('events', `event-bus/${id}`);
  if (Type !== 'AWS::SQS::Queue') return id.toLowerCase();
  const name = Properties?.FifoQueue ? `${id}.fifo` : id;
  return attribute === 'Arn' ? formatArn('sqs', name) : aws.formatQueueUrl(name);
}

/** Runs `lanekeeper build`, and fills in the placeholders of its manifest. */
export async function build(config: string, aws: AwsStub): Promise<Deployed[]> {
  const { code, stderr } = await runCli(['build', '--config', config]);
  if (code !== 0) throw new Error(stderr);
  const folder = join(dirname(config), '.lanekeeper/build');
  const { functions, containers, queues }: ReturnType<typeof createManifest> = JSON.parse(
    readFileSync(join(folder, 'manifest.json'), 'utf8'),
  );
  const formatPlaceholder = (path: string) => {
    const [kind = '', id = '', attribute] = path.split('.');
    const name = `${kind}-${id}${kind === 'topics' || queues[id]?.fifo ? '.fifo' : ''}`;
    if (attribute === 'url') return aws.formatQueueUrl(name);
    return attribute === 'arn' ? formatArn(kind === 'topics' ? 'sns' : 'sqs', name) : name;
  };
  return Object.entries({ ...functions, ...containers }).map(([id, settings]) => ({
    ...settings,
    id,
    bundle: join(folder, id, 'index.mjs'),
    environment: fillPlaceholders(settings.environment, formatPlaceholder),
  }));
}
