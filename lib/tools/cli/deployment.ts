/*
 * Connects a command to the resources that it works on. Those belong to a deployment on AWS or on an emulator, or to
 * `lanekeeper dev`, the local development server. The result is a `Source`, through which the command reads and changes
 * jobs and queues.
 *
 * `onAws()` and the AWS SDK take their settings from environment variables, so we configure them by writing to
 * `shell.env`, which is `process.env`. The LANEKEEPER_* variables name the tables, the bucket and the *targets*, which
 * are the queues and topics that lanekeeper sends to.
 */

import { onAws } from '../../aws/on-aws.ts';
import { resolveTargets } from '../../aws/settings.ts';
import { loadNames } from '../../aws/stored-names.ts';
import { type Failure, fatal } from '../../core/failures/failure.ts';
import { overrideBackend } from '../../core/ports/backend.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import { toFields } from '../../core/values/fields.ts';
import { tryParseJson } from '../../core/values/json.ts';
import { readDeployedCatalog } from '../../plan/deployed-catalog.ts';
import { requireRegion } from '../doctor/access-errors.ts';
import { SqsQueueAdmin } from '../operations/aws/queue-admin.ts';
import { formatCount } from '../operations/format.ts';
import { MeteredStore } from '../operations/metered-store.ts';
import type { Source } from '../operations/source.ts';
import { explainMissingClients } from '../optional-clients.ts';
import { jsonOption, type OptionValues, type Shell } from './command.ts';
import { connectToDev, overrulesDev, selectDev } from './project/dev-source.ts';

/** Every command that works on a deployment has these options. */
export const deploymentOptions = {
  stack: {
    type: 'string',
    value: 'NAME',
    help: 'the CloudFormation stack (default: the LANEKEEPER_* variables, or a running dev)',
  },
  endpoint: {
    type: 'string',
    value: 'URL',
    help: 'an emulator or another endpoint (default: AWS_ENDPOINT_URL)',
  },
  region: {
    type: 'string',
    value: 'NAME',
    help: "the AWS region (default: AWS_REGION, or the profile's)",
  },
  json: jsonOption,
} as const;

/** Every command that changes a deployment has these options. */
export const actionOptions = {
  'dry-run': {
    type: 'boolean',
    default: false,
    help: 'show what would happen, and change nothing',
  },
  ...deploymentOptions,
} as const;

export type DeploymentOptions = Partial<OptionValues<typeof deploymentOptions>>;

/** A {@link Shell} that also has access to the tables, bucket and queues of a deployment. */
export interface Deployment extends Shell {
  readonly source: Source;
}

/**
 * Connects to the stack that `--stack` names. Without that option, it uses the resources in the LANEKEEPER_* variables,
 * and without those variables, the `lanekeeper dev` that is running in this folder.
 */
export async function connect(shell: Shell, options: DeploymentOptions): Promise<Deployment> {
  announceDeployment(shell, options);
  const devUrl = selectDev(shell, options);
  const source =
    shell.source ?? (await (devUrl ? connectToDev(shell, devUrl) : connectToAws(shell, options)));
  return { ...shell, source: { ...source, configPath: shell.configPath } };
}

/**
 * Tells a user at a terminal which deployment the LANEKEEPER_* variables select. The user may mean staging, while their
 * shell still has the variables of production from an earlier task.
 *
 * Call this before `selectDev`, which may fill in the same variables with the values of `lanekeeper dev`.
 */
export function announceDeployment({ ask, env, log }: Shell, options: DeploymentOptions): void {
  const { dev, tables, bucket, targets } = environmentVariables;
  // `--stack`, `--endpoint` and `--region` each overrule the variable that selects `lanekeeper dev`.
  const usesDev = env[dev] && !overrulesDev(options);
  const isTerminal = ask !== undefined;
  if (!isTerminal || options.stack !== undefined || usesDev) return;
  // Any one resource identifies the deployment. The variables for tables and targets each hold a JSON map of names.
  const readFirst = (name: string) => Object.values(toFields(tryParseJson(env[name] ?? '')))[0];
  const resource = env[bucket] || readFirst(tables) || readFirst(targets);
  if (typeof resource === 'string')
    log(`using the deployment with ${resource}, from the LANEKEEPER_* variables`);
}

/** Wraps a source, so that the progress indicator shows how many DynamoDB rows have been read through it. */
export function withReadProgress({ progress }: Shell, source: Source): Source {
  const store = new MeteredStore(source.backend);
  progress.setDetail(() => `read ${formatCount(store.rows, 'row')}`);
  return { ...source, backend: overrideBackend(source.backend, { store }) };
}

async function connectToAws(shell: Shell, options: DeploymentOptions): Promise<Source> {
  const { env } = shell;
  await configureSdk(env, options);
  // The CDK construct whose alarms we can read. Only a stack's outputs name it.
  let construct: string | undefined;
  if (options.stack !== undefined) {
    const { tables, bucket, targets, jobs, catalog, logGroups, monitoring } = await readStack(
      shell,
      options.stack,
      options.endpoint,
    );
    construct = monitoring?.construct;
    env[environmentVariables.tables] = JSON.stringify(tables);
    env[environmentVariables.bucket] = bucket;
    env[environmentVariables.targets] = JSON.stringify(targets);
    // These two variables describe the deployed jobs. If the stack has no value for one, we clear it, because the
    // user's shell may have set it for another deployment. We could otherwise apply that deployment's settings here,
    // such as how long finished jobs are kept.
    env[environmentVariables.jobs] = jobs ? JSON.stringify(jobs) : '';
    env[environmentVariables.catalog] = catalog ? JSON.stringify(catalog) : '';
    env[environmentVariables.logGroups] = JSON.stringify(logGroups ?? {});
  } else if (env[environmentVariables.targets]) {
    // If the map of targets is too long for a variable, it points to entries in S3. Replace it with the full map.
    const targets = await loadNames(resolveTargets({}, env), () => onAws().bucket);
    env[environmentVariables.targets] = JSON.stringify(targets);
  }
  const source = await createSource(shell, options);
  return construct === undefined ? source : { ...source, readAlarms: () => readAlarms(construct) };
}

async function readAlarms(construct: string) {
  const { listFiringAlarms } = await import('../operations/aws/firing-alarms.ts').catch(
    explainMissingClients,
  );
  return listFiringAlarms(construct);
}

async function createSource(shell: Shell, options: DeploymentOptions): Promise<Source> {
  const { env, program, commandOptions } = shell;
  // The empty `observe` keeps lanekeeper's own logs and metrics out of the command's output.
  const backend = onAws({ observe: () => {} });
  return {
    kind: 'deployment',
    // Without a stack, we name the deployment after its bucket, because a deployment has only one bucket.
    name: options.stack ?? (env[environmentVariables.bucket] || 'deployment'),
    backend,
    queues: new SqsQueueAdmin(),
    catalog: await readDeployedCatalog(backend, env),
    program,
    commandOptions,
    aws: { region: await requireRegion(), endpoint: env['AWS_ENDPOINT_URL'] },
  };
}

/** Returns the AWS account and region of the deployment, for the header of the web console. */
export async function locateDeployment({ env }: Shell) {
  // An account id has 12 digits, and appears between slashes in a queue's URL and between colons in an ARN.
  const account = /[/:](\d{12})[/:]/.exec(env[environmentVariables.targets] ?? '')?.[1];
  return { account, region: await requireRegion() };
}

/** Sets up the AWS SDK, and checks that a deployment is specified. */
export async function configureSdk(env: Shell['env'], options: DeploymentOptions): Promise<void> {
  pointSdk(env, options);
  if (!namesDeployment(env, options)) throw createUnnamedFailure();
  await requireRegion();
}

/** Passes endpoint and region to the AWS SDK through the environment. */
export function pointSdk(env: Shell['env'], options: DeploymentOptions): void {
  // Remove the URL of `lanekeeper dev`, because `onAws()` would otherwise connect there instead of to the deployment.
  delete env[environmentVariables.dev];
  if (options.endpoint !== undefined) env['AWS_ENDPOINT_URL'] = parseEndpoint(options.endpoint);
  if (options.region !== undefined) env['AWS_REGION'] = options.region;
  if (env['AWS_ENDPOINT_URL'] !== undefined) setEmulatorDefaults(env);
}

export function parseEndpoint(text: string): string {
  if (URL.canParse(text) && /^https?:$/.test(new URL(text).protocol)) return text;
  throw fatal(
    'setting-malformed',
    `the endpoint must be a URL such as http://127.0.0.1:4566, got "${text}"`,
  );
}

export const emulatorCredentials = {
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
} as const;

/** Fills in a missing region and missing credentials. The SDK requires both, and an emulator accepts any values. */
export function setEmulatorDefaults(env: Shell['env']): void {
  env['AWS_REGION'] ??= env['AWS_DEFAULT_REGION'] ?? 'us-east-1';
  if (env['AWS_PROFILE'] !== undefined) return;
  for (const [name, value] of Object.entries(emulatorCredentials)) env[name] ??= value;
}

export function namesDeployment(env: Shell['env'], { stack }: DeploymentOptions): boolean {
  const { tables, bucket, targets } = environmentVariables;
  return stack !== undefined || [tables, bucket, targets].some((name) => env[name] !== undefined);
}

/** Creates the error for a command that names no deployment. `advice` holds further sentences to append. */
export function createUnnamedFailure(...advice: readonly string[]): Failure {
  const { tables, bucket, targets } = environmentVariables;
  const message = `no deployment is specified. Pass --stack with your stack's name, or start "lanekeeper dev" in this folder to work locally. If you deploy without CDK, set the environment variables ${tables}, ${bucket} and ${targets}`;
  return fatal('resources-unnamed', [message, ...advice].join('. '));
}

/**
 * Reads the names of a stack's resources from its outputs. A stack may contain several of our CDK constructs, such as
 * a `Lanekeeper` and a `QueueFunction`. If one of them was chosen by default, we tell the user which.
 */
export async function readStack(shell: Shell, stack: string, endpoint?: string) {
  const { readStackResources } = await import('../operations/aws/stack-outputs.ts').catch(
    explainMissingClients,
  );
  const { resources, alternatives } = await readStackResources(
    stack,
    endpoint === undefined ? {} : { endpoint },
  );
  if (alternatives.length > 0)
    shell.log(
      `using ${stack}/${resources.construct}. For another construct, pass --stack ${alternatives.join(' or ')}`,
    );
  return resources;
}
