// The command `lanekeeper console`, which opens the web console. For a deployment, it starts a local web server. But
// `lanekeeper dev`, the local development server, already serves a console, so in that case we just open its URL.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { systemClock } from '../../core/invocation/system-clock.ts';
import { environmentVariables } from '../../core/resources/environment.ts';
import { seconds } from '../../core/time.ts';
import { startConsoleServer } from '../console/server.ts';
import type { ConsoleSource } from '../console/source.ts';
import { defineCommand, type OptionValues, parseInteger, type Shell } from './command.ts';
import { connect, locateDeployment } from './deployment.ts';
import { addProjectConfig } from './jobs/submit.ts';
import { findRunningDev } from './project/dev-files.ts';
import { connectToDev, overrulesDev } from './project/dev-source.ts';

const consoleOptions = {
  stack: { type: 'string', value: 'NAME', help: 'show this CloudFormation stack' },
  endpoint: { type: 'string', value: 'URL', help: 'show a deployment in an emulator' },
  region: { type: 'string', value: 'NAME', help: 'show a deployment in this region' },
  write: { type: 'boolean', default: false, help: 'allow the page to change the deployment' },
  port: { type: 'string', value: 'N', default: '0', help: 'the port, or 0 for a free one' },
  // This option is true by default, so the help lists it as `--no-open`, and the text describes that form.
  open: { type: 'boolean', default: true, help: "print the URL, but don't open a browser" },
} as const;

type ConsoleOptions = OptionValues<typeof consoleOptions>;

export const consoleCommand = defineCommand({
  options: consoleOptions,
  notes: `The page shows the deployment that you name with --stack. Without that option,
it shows the deployment in the LANEKEEPER_* environment variables, or else the
"lanekeeper dev" that runs in this folder.

For a deployment, the page is read-only unless you pass --write. Also pass
--config if you want to submit jobs, send notifications, correct inputs, or see
the outbox in PostgreSQL, because those need your schemas or your connection.`,
  async run(shell, options) {
    const devUrl = await findDevConsole(shell, options);
    if (devUrl !== undefined) return showDevConsole(shell, devUrl, options);
    return serve(shell, await openDeployment(shell, options), options);
  },
});

/** Returns the URL of `lanekeeper dev` if it is running, unless the options or the environment select a deployment. */
async function findDevConsole(shell: Shell, options: ConsoleOptions) {
  const { env, cwd } = shell;
  // --stack, --endpoint and --region each select a deployment.
  if (overrulesDev(options)) return undefined;
  const url = env[environmentVariables.dev];
  // If no environment variable has the URL of `dev`, the variable with the table names selects a deployment. If that
  // variable isn't set either, we look for a `dev` that runs in this folder.
  if (!url) return env[environmentVariables.tables] ? undefined : findRunningDev(cwd)?.url;
  // The URL may be left over from a `dev` that has stopped, so we connect once, which throws if nothing answers.
  await connectToDev(shell, url);
  return url;
}

async function showDevConsole(shell: Shell, url: string, options: ConsoleOptions) {
  shell.print(url);
  shell.log('This is the console of lanekeeper dev.');
  using redirectPage = options.open ? openBrowser(url, shell.env) : undefined;
  // `using` deletes the temporary redirect page when we return, so we give the browser time to read it first.
  if (redirectPage !== undefined) await systemClock.sleep(seconds(10));
  return 'succeeded' as const;
}

async function openDeployment(shell: Shell, options: ConsoleOptions): Promise<ConsoleSource> {
  const deployment = await connect(shell, options);
  // With --config, `addProjectConfig` adds the user's schemas and PostgreSQL connection to the page's data source.
  const { source } = shell.configPath ? await addProjectConfig(deployment) : deployment;
  return {
    getSource: () => source,
    canWrite: options.write,
    ...(await locateDeployment(shell)),
  };
}

/** Serves the console until Ctrl-C. */
async function serve(shell: Shell, source: ConsoleSource, options: ConsoleOptions) {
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
 * Opens the browser on a private temporary file that redirects to the URL. Disposing of the result deletes that file.
 *
 * We don't pass the URL to the browser directly, because it contains the access token, and all users of a machine can
 * read the arguments of its processes.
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
