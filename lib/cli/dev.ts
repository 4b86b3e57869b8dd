import { once } from 'node:events';
import { connect } from 'node:net';
import { extname, relative, resolve } from 'node:path';
import { queueNameFromArn } from '../batch/sqs-messages.ts';
import { permanent } from '../core/failure.ts';
import { environmentVariables } from '../core/resources.ts';
import { type DevEvent, formatDevEvent } from '../dev/events.ts';
import { findConfigFile, findTsx } from '../dev/load-config.ts';
import type { Services, Variables } from '../dev/services.ts';
import { quoteForShell } from '../operations/format.ts';
import { isInstalled } from '../plan/own-files.ts';
import { defineCommand, type OptionValues, parseInteger, type Shell } from './command.ts';
import {
  deploymentOptions,
  emulatorCredentials,
  parseEndpoint,
  setEmulatorDefaults,
} from './deployment.ts';
import { type RunningDev, startDevWithConsole } from './dev-console.ts';
import { envFile, findRunningDev, readLastServer, saveServer, saveVariables } from './dev-files.ts';
import { usageError } from './errors.ts';
import { splitAndIndent } from './format.ts';

const devOptions = {
  config: {
    type: 'string',
    value: 'FILE',
    help: "the project's config (default: lanekeeper.config.ts, .mts, .js or .mjs)",
  },
  port: {
    type: 'string',
    value: 'N',
    help: 'the port of the services and the console (default: that of the last start, or a free one)',
  },
  endpoint: {
    type: 'string',
    value: 'URL',
    help: 'use this AWS emulator instead of services in memory',
  },
  prefix: {
    type: 'string',
    value: 'NAME',
    help: 'with --endpoint, the prefix of all resource names (default: dev)',
  },
  workers: { type: 'string', value: 'N', default: '2', help: 'worker processes' },
  watch: { type: 'boolean', default: true, help: "don't reload the code when it changes" },
  json: deploymentOptions.json,
} as const;

type DevOptions = OptionValues<typeof devOptions>;

export const dev = defineCommand({
  options: devOptions,
  async run(shell, options) {
    const settings = await parseSettings(shell, options);
    await refuseSecondStart(shell);
    const emit = (event: DevEvent) => reportEvent(shell, options, event);

    const shutdown = new AbortController();
    const { signal } = shutdown;
    const interrupt = shell.waitForInterrupt().then(() => shutdown.abort());
    await using running = await startDevWithConsole({ ...settings, emit, signal }).catch(
      (error: unknown) => {
        if (signal.aborted) return undefined;
        throw error;
      },
    );
    if (running === undefined) return 'succeeded';

    const { url } = running;
    const { environment } = running.server.loaded.deployment;
    writeEnvFile(shell, options, environment);
    saveServer(shell.cwd, { url, pid: process.pid });
    const runHint = formatRunHint(shell, settings.config);
    if (options.json) shell.print(JSON.stringify({ kind: 'ready', url, environment }));
    else for (const line of formatBanner(running, options, runHint)) shell.print(line);
    shell.progress.end();

    await interrupt;
    saveServer(shell.cwd, { url });
    return 'succeeded';
  },
});

async function parseSettings(shell: Shell, options: DevOptions) {
  const { env, cwd } = shell;
  const { endpoint, prefix } = options;
  if (endpoint === undefined && prefix !== undefined)
    throw usageError('--prefix names the resources in an emulator, so it needs --endpoint');
  // The terminal may have loaded the variables of an earlier start.
  delete env[environmentVariables.dev];
  const last = readLastServer(cwd);
  const port =
    options.port === undefined
      ? last?.port
      : parseInteger('--port', options.port, { min: 0, max: 65_535 });
  return {
    env,
    config: findConfigFile(options.config, cwd),
    watch: options.watch,
    workers: parseInteger('--workers', options.workers, { max: 100 }),
    port,
    // If another program has taken the old port, apps and browser tabs have sent it the old token.
    token: port === last?.port ? last?.token : undefined,
    emulator: endpoint === undefined ? undefined : await openEmulator(shell, endpoint, prefix),
  };
}

/** These are optional peer dependencies, because only an emulator needs them. */
const emulatorPackages = ['@aws-sdk/client-dynamodb-streams', '@aws-sdk/client-sns'] as const;

async function openEmulator({ env }: Shell, url: string, prefix = 'dev'): Promise<Services> {
  if (!/^[a-z0-9][a-z0-9-]{0,19}$/.test(prefix))
    throw permanent(
      'setting-malformed',
      `--prefix is part of a bucket's name, so it must be 1 to 20 lowercase letters, digits and dashes, got "${prefix}"`,
    );
  const endpoint = parseEndpoint(url);
  const missing = emulatorPackages.filter((name) => !isInstalled(name));
  if (missing.length > 0)
    throw permanent(
      'package-missing',
      `lanekeeper dev --endpoint needs ${missing.join(' and ')}. Run: npm install --save-dev ${missing.join(' ')}`,
    );
  setEmulatorDefaults(env);
  const { createEmulatorServices } = await import('../dev/emulator/emulator-services.ts');
  return createEmulatorServices({ endpoint, prefix, env });
}

/** Even on another port, a second `dev` would replace the files through which apps and commands find the first. */
async function refuseSecondStart({ cwd }: Shell): Promise<void> {
  const url = findRunningDev(cwd)?.url;
  // After `dev` was killed, another program may have got its process id.
  if (url === undefined || !(await isListening(new URL(url)))) return;
  throw permanent(
    'dev-running',
    `lanekeeper dev is already running in this folder. Stop it first, or open its console at ${url}`,
  );
}

function isListening({ hostname, port }: URL): Promise<boolean> {
  const socket = connect(Number(port), hostname);
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

function reportEvent(shell: Shell, options: DevOptions, event: DevEvent): void {
  // The file is written first, so it is up to date when a user or a script sees the event.
  if (event.kind === 'reloaded') writeEnvFile(shell, options, event.environment);
  const text = options.json ? JSON.stringify(event) : formatDevEvent(event);
  for (const line of splitAndIndent(text)) shell.print(line);
}

/** Saves the variables that `onAws()` reads, for the user's own processes. Real credentials are never written. */
function writeEnvFile({ cwd, env }: Shell, { endpoint }: DevOptions, environment: Variables): void {
  const hasEmulatorCredentials = env['AWS_ACCESS_KEY_ID'] === emulatorCredentials.AWS_ACCESS_KEY_ID;
  const forSdk = {
    AWS_REGION: env['AWS_REGION'] ?? '',
    ...(hasEmulatorCredentials && emulatorCredentials),
  };
  saveVariables(cwd, { ...environment, ...(endpoint !== undefined && forSdk) });
}

function formatBanner(running: RunningDev, { endpoint }: DevOptions, runHint: string): string[] {
  const { plan, deployment } = running.server.loaded;
  const { tables, bucket, targets, queues } = deployment.resources;
  const storage =
    endpoint === undefined
      ? ['data      in memory, until you stop with Ctrl-C']
      : [
          `endpoint  ${endpoint}`,
          `tables    ${Object.values(tables).join(', ')}`,
          `bucket    ${bucket}`,
          `topic     ${targets['events'] ?? 'none'}`,
        ];
  // Only the user's own queues get messages from the user's code. The URLs of the others matter only in an emulator.
  const shownQueues = plan.queues
    .filter(({ kind }) => kind === 'queue' || kind === 'outside' || endpoint !== undefined)
    .flatMap(({ localName }) => queues[localName] ?? []);
  const jobs = plan.jobs.map(({ name }) => name);
  const consumers = plan.queues.filter(({ kind }) => kind === 'consumer');
  return [
    ...storage,
    `jobs      ${jobs.join(', ') || 'none'}`,
    ...consumers.map(({ name }) => `consumer  ${name}`),
    ...shownQueues.map(({ arn, url }) => `queue     ${queueNameFromArn(arn)}  ${url}`),
    ...jobs
      .slice(0, 1)
      .map((name) => `submit    npx lanekeeper jobs submit ${name} KEY --input JSON`),
    `settings  ${envFile}, for your own processes: ${runHint}`,
    `console   ${running.url}`,
  ];
}

/**
 * Formats a command that runs a script of the user with the saved variables.
 *
 * It names the running Node, because the one on the PATH may be too old to load a file of the config's type.
 */
export function formatRunHint(shell: Pick<Shell, 'nodeCommand' | 'cwd'>, config: string): string {
  const [nodePath = 'node', ...flags] = shell.nodeCommand;
  const relativePath = relative(shell.cwd, nodePath);
  const node = relativePath.startsWith('..') ? nodePath : relativePath;
  const script = `app${extname(config)}`;
  const loader = findTsx(resolve(shell.cwd, script)) === undefined ? [] : ['--import', 'tsx'];
  const words = [node, ...flags, ...loader, `--env-file=${envFile}`, script];
  return words.map(quoteForShell).join(' ');
}
