import { extname, relative, resolve } from 'node:path';
import { queueNameFromArn } from '../batch/sqs-messages.ts';
import { permanent } from '../core/failure.ts';
import { targets } from '../core/resources.ts';
import type { DevServer } from '../dev/dev.ts';
import { type DevEvent, formatDevEvent } from '../dev/events.ts';
import { findConfigFile, findTsx } from '../dev/load-config.ts';
import { quoteForShell } from '../operations/format.ts';
import { defineCommand, type OptionValues, parseInteger, type Shell } from './command.ts';
import {
  deploymentOptions,
  emulatorCredentials,
  parseEndpoint,
  setEmulatorDefaults,
} from './deployment.ts';
import { envFile, removePidFile, writeDevFiles } from './dev-files.ts';
import { splitAndIndent } from './format.ts';

const devOptions = {
  config: {
    type: 'string',
    value: 'FILE',
    help: "the project's config (default: lanekeeper.config.ts, .mts, .js or .mjs)",
  },
  endpoint: { type: 'string', value: 'URL', help: 'the emulator (default: AWS_ENDPOINT_URL)' },
  prefix: { type: 'string', value: 'NAME', default: 'dev', help: 'prefix of all resource names' },
  workers: { type: 'string', value: 'N', default: '2', help: 'worker processes' },
  watch: { type: 'boolean', default: true, help: "don't reload the code when it changes" },
  json: deploymentOptions.json,
} as const;

export const dev = defineCommand({
  options: devOptions,
  async run(shell, options) {
    setEmulatorDefaults(shell.env);
    const { startDev } = await importDevServer();
    const settings = parseSettings(shell, options);
    const emit = (event: DevEvent) => reportEvent(shell, event, options.json);

    const shutdown = new AbortController();
    const { signal } = shutdown;
    const interrupt = shell.waitForInterrupt().then(() => shutdown.abort());
    await using server = await startDev({ ...settings, emit, signal }).catch((error: unknown) => {
      if (signal.aborted) return undefined;
      throw error;
    });
    if (server === undefined) return 'succeeded';

    const { environment } = server;
    writeEnvFile(shell, environment);
    const runHint = formatRunHint(shell, settings.config);
    if (options.json) shell.print(JSON.stringify({ kind: 'ready', environment }));
    else for (const line of formatBanner(server, settings.endpoint, runHint)) shell.print(line);
    shell.progress.end();

    await interrupt;
    removePidFile(shell.cwd);
    return 'succeeded';
  },
});

/** The server needs SDK clients that are optional peer dependencies, so they may be missing. */
async function importDevServer() {
  try {
    return await import('../dev/dev.ts');
  } catch (error) {
    const packageName = /package '(@aws-sdk\/[^']+)'/.exec(String(error))?.[1];
    if (packageName === undefined) throw error;
    throw permanent(
      'package-missing',
      `lanekeeper dev needs ${packageName}: npm install --save-dev @aws-sdk/client-dynamodb-streams @aws-sdk/client-sns`,
      { cause: error },
    );
  }
}

function parseSettings({ env, cwd }: Shell, options: OptionValues<typeof devOptions>) {
  const { prefix, endpoint = env['AWS_ENDPOINT_URL'] } = options;
  if (!/^[a-z0-9][a-z0-9-]{0,19}$/.test(prefix))
    throw permanent(
      'setting-malformed',
      `--prefix is part of a bucket's name, so it must be 1 to 20 lowercase letters, digits and dashes, got "${prefix}"`,
    );
  const config = findConfigFile(options.config, cwd);
  if (endpoint === undefined || endpoint === '')
    throw permanent(
      'endpoint-missing',
      'lanekeeper dev creates queues, tables and a bucket, so it needs an emulator. Set --endpoint or AWS_ENDPOINT_URL, for example to http://127.0.0.1:4566',
    );
  return {
    env,
    config,
    prefix,
    watch: options.watch,
    endpoint: parseEndpoint(endpoint),
    workers: parseInteger('--workers', options.workers, { max: 100 }),
  };
}

function reportEvent(shell: Shell, event: DevEvent, asJson: boolean): void {
  // The file is written first, so it is up to date when a user or a script sees the event.
  if (event.kind === 'reloaded') writeEnvFile(shell, event.environment);
  const text = asJson ? JSON.stringify(event) : formatDevEvent(event);
  for (const line of splitAndIndent(text)) shell.print(line);
}

/** Saves the variables that `onAws()` reads, for the user's own processes. Real credentials are never written. */
function writeEnvFile({ cwd, env }: Shell, environment: DevServer['environment']): void {
  const hasEmulatorCredentials = env['AWS_ACCESS_KEY_ID'] === emulatorCredentials.AWS_ACCESS_KEY_ID;
  const variables = {
    ...environment,
    AWS_REGION: env['AWS_REGION'] ?? '',
    ...(hasEmulatorCredentials ? emulatorCredentials : {}),
  };
  writeDevFiles(cwd, variables);
}

function formatBanner({ resources, plan }: DevServer, endpoint: string, runHint: string): string[] {
  return [
    `endpoint  ${endpoint}`,
    `tables    ${Object.values(resources.tables).join(', ')}`,
    `bucket    ${resources.bucket}`,
    `topic     ${resources.targets['events'] ?? 'none'}`,
    ...listHandlerQueues(resources).map(
      ({ arn, url }) => `queue     ${queueNameFromArn(arn)}  ${url}`,
    ),
    `jobs      ${plan.jobs.join(', ') || 'none'}`,
    `settings  ${envFile}, for your own processes: ${runHint}`,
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

/** Leaves out the timer's queue, which a developer never has to name. */
function listHandlerQueues({ queues }: DevServer['resources']) {
  return Object.entries(queues).flatMap(([name, queue]) => (name === targets.wakeUps ? [] : queue));
}
