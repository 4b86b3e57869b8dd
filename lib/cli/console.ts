import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { createProjectPlayground, type Playground } from '../console/playground/playground.ts';
import { PlaygroundSession } from '../console/playground/session.ts';
import { startConsoleServer } from '../console/server.ts';
import type { ConsoleSource } from '../console/source.ts';
import { environmentVariables } from '../core/resources.ts';
import { seconds } from '../core/time.ts';
import { findConfigFile, loadConfig } from '../dev/load-config.ts';
import { systemClock } from '../invocation/system-clock.ts';
import { defineCommand, type OptionValues, parseInteger, type Shell } from './command.ts';
import { findRunningDev } from './dev-files.ts';
import { usageError } from './errors.ts';

export const serverOptions = {
  port: { type: 'string', value: 'N', default: '0', help: 'the port, or 0 for a free one' },
  open: { type: 'boolean', default: true, help: "print the URL, but don't open a browser" },
} as const;

const consoleOptions = {
  stack: { type: 'string', value: 'NAME', help: 'show this CloudFormation stack' },
  endpoint: { type: 'string', value: 'URL', help: 'show a deployment in an emulator' },
  region: { type: 'string', value: 'NAME', help: 'show a deployment in this region' },
  write: { type: 'boolean', default: false, help: 'allow the page to change the deployment' },
  config: {
    type: 'string',
    value: 'FILE',
    help: 'run this config in a playground, or use its schemas and its postgres for a deployment',
  },
  ...serverOptions,
} as const;

type Terminal = Omit<Shell, 'cwd' | 'nodeCommand'>;
type ServerOptions = OptionValues<typeof serverOptions>;
type ConsoleOptions = OptionValues<typeof consoleOptions>;

export const consoleCommand = defineCommand({
  options: consoleOptions,
  notes: `It shows the first of these: the stack of --stack, the deployment in the LANEKEEPER_* variables, the
"lanekeeper dev" that runs in this folder, or a playground, which runs your config in memory with a manual clock and
faults. With only --config, it is always the playground.`,
  async run(shell, options) {
    const devUrl = await findDevConsole(shell, options);
    if (devUrl !== undefined) return showDevConsole(shell, devUrl, options);
    if (isDeploymentMeant(shell, options))
      return serve(shell, await openDeployment(shell, options), options);
    if (options.write)
      throw usageError(
        '--write is for a deployment, so it needs --stack or the LANEKEEPER_* variables',
      );
    const file = findConfigFile(options.config, shell.cwd);
    const config = await loadConfig(pathToFileURL(file));
    const createPlayground = () => createProjectPlayground(config, basename(dirname(file)));
    return servePlayground(shell, createPlayground, options);
  },
});

/** `lanekeeper dev` serves a console itself, at the URL of its services. */
async function findDevConsole({ env, cwd }: Shell, options: ConsoleOptions) {
  if ((options.stack ?? options.endpoint ?? options.region ?? options.config) !== undefined)
    return undefined;
  const url = env[environmentVariables.dev];
  if (!url) return env[environmentVariables.tables] ? undefined : findRunningDev(cwd)?.url;
  // The variable outlives `dev`, so check that it answers.
  await (await import('./dev-source.ts')).connectToDev(url);
  return url;
}

async function showDevConsole(shell: Shell, url: string, options: ServerOptions) {
  shell.print(url);
  shell.log('This is the console of lanekeeper dev. For a playground, pass --config.');
  using redirectPage = options.open ? openBrowser(url, shell.env) : undefined;
  // The browser must read the page before it is deleted.
  if (redirectPage !== undefined) await systemClock.sleep(seconds(10));
  return 'succeeded' as const;
}

function isDeploymentMeant({ env }: Shell, options: ConsoleOptions): boolean {
  if ((options.stack ?? options.endpoint ?? options.region) !== undefined) return true;
  const isPlaygroundMeant = options.config !== undefined && !options.write;
  return !isPlaygroundMeant && env[environmentVariables.tables] !== undefined;
}

async function openDeployment(shell: Shell, options: ConsoleOptions): Promise<ConsoleSource> {
  // These modules load the AWS SDK, which would slow down the start of a playground.
  const { connect, locateDeployment } = await import('./deployment.ts');
  const { addChecks } = await import('./jobs-submit.ts');
  const deployment = await connect(shell, options);
  const { source } = options.config ? await addChecks(deployment, options.config) : deployment;
  return {
    getSource: () => source,
    canWrite: options.write,
    ...(await locateDeployment(shell, options)),
  };
}

export async function servePlayground(
  shell: Terminal,
  createPlayground: () => Playground,
  options: ServerOptions,
) {
  await using session = new PlaygroundSession(createPlayground);
  return await serve(shell, session, options);
}

/** Serves the console until Ctrl-C. */
async function serve(shell: Terminal, source: ConsoleSource, options: ServerOptions) {
  const port = parseInteger('--port', options.port, { min: 0, max: 65_535 });
  await using server = await startConsoleServer(source, { port });
  const interrupt = shell.waitForInterrupt();
  shell.print(server.url);
  using _redirectPage = options.open ? openBrowser(server.url, shell.env) : undefined;
  shell.progress.end();
  shell.log("This URL contains an access token, so don't share it. Press Ctrl-C to stop.");
  await interrupt;
  return 'succeeded' as const;
}

/**
 * Opens a private file that redirects to the URL. Disposing of the result deletes that file.
 *
 * The URL contains the token, and all users of a machine can read the arguments of its processes.
 */
function openBrowser(url: string, env: Shell['env']): Disposable | undefined {
  const [command, ...args] = findOpenCommand(env);
  if (command === undefined) return undefined;
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper-console-'));
  const page = join(folder, 'open.html');
  const html = `<!doctype html><meta http-equiv="refresh" content="0; url=${url}"><a href="${url}">Open the console</a>`;
  writeFileSync(page, html, { mode: 0o600 });

  const child = spawn(command, [...args, pathToFileURL(page).href], {
    stdio: 'ignore',
    detached: true,
  });
  // If this fails, the user can still open the printed URL.
  child.on('error', () => {});
  child.unref();
  return { [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }) };
}

function findOpenCommand(env: Shell['env']): readonly string[] {
  if (process.platform === 'darwin') return ['open'];
  if (process.platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler'];
  const hasDisplay = env['DISPLAY'] !== undefined || env['WAYLAND_DISPLAY'] !== undefined;
  return hasDisplay ? ['xdg-open'] : [];
}
