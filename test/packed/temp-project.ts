import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect, vi } from 'vitest';
import { buildEnvWithoutAws } from '../../scripts/emulators/client-env.ts';

/** Nothing newer is installed, so that a release elsewhere can't break these tests. Move it when you update a dependency. */
export const publishedBefore = new Date('2026-12-25');

/** A temporary folder that can use neither the packages nor the commands of this repository. */
export class TempProject {
  readonly #parent = mkdtempSync(join(tmpdir(), 'lanekeeper-project-'));
  readonly folder: string = join(this.#parent, 'shop');

  constructor() {
    mkdirSync(this.folder);
  }

  readFile(name: string): string {
    return readFileSync(join(this.folder, name), 'utf8');
  }

  writeFile(name: string, content: string | object): void {
    const path = join(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(
      path,
      typeof content === 'string' ? content : JSON.stringify(content, undefined, 2),
    );
  }

  /** Makes npm prefer the versions of this repository, which are in its cache. */
  copyLockFile(): void {
    copyFileSync('package-lock.json', join(this.folder, 'package-lock.json'));
  }

  /** Puts the tarball beside the project, and lets `npx cdk init` find this version of the CDK instead of the newest. */
  prepareCdkInit(tarball: string): void {
    copyFileSync(tarball, join(this.#parent, basename(tarball)));
    const commands = join(this.#parent, 'node_modules/.bin');
    mkdirSync(commands, { recursive: true });
    symlinkSync(resolve('node_modules/.bin/cdk'), join(commands, 'cdk'));
  }

  /** Installs the project's dependencies and the given packages with npm. */
  async install(...packages: readonly string[]): Promise<void> {
    this.copyLockFile();
    await this.run('npm', 'install', ...packages);
  }

  /** Installs programs, such as pnpm or another Node, outside the project. Later commands find them first. */
  async installTools(...packages: readonly string[]): Promise<void> {
    this.writeFile('../tools/package.json', { allowScripts: { node: true, pnpm: true } });
    await this.shell(`cd ../tools && npm install ${packages.join(' ')}`);
  }

  /** Runs a command and returns its stdout. If it fails, the error includes all output. */
  async run(command: string, ...args: readonly string[]): Promise<string> {
    try {
      const { stdout } = await execute(command, args, { ...this.#options, maxBuffer: 1e8 });
      return stdout;
    } catch (error) {
      const { stdout, stderr } = error as { readonly stdout: string; readonly stderr: string };
      throw new Error(`${command} ${args.join(' ')}\n${stdout}\n${stderr}`, { cause: error });
    }
  }

  /** Runs a line as a terminal would, and returns both stdout and stderr. */
  shell(line: string): Promise<string> {
    return this.run('sh', '-c', `exec 2>&1; ${line}`);
  }

  /** Runs a command of a guide, checks that it prints what the guide shows, and returns its output. */
  async runStep({ command, shownLines }: Step): Promise<string> {
    const output = await this.shell(command);
    for (const line of shownLines) expect(output).toContain(line);
    if (command.includes('cdk init')) this.copyLockFile();
    return output;
  }

  /** Starts `lanekeeper dev`, and returns the page of its console. */
  async fetchConsolePage(): Promise<string> {
    await using dev = this.startDev();
    const [, url = ''] = await dev.waitForOutput(/^console +(\S+)\n/m);
    return await (await fetch(url)).text();
  }

  /** Starts `lanekeeper dev` where it finds no program but Node, no credentials and no other variable. */
  startDev() {
    const PATH = [join(this.#parent, 'tools/node_modules/.bin'), dirname(process.execPath)].join(
      delimiter,
    );
    const child = spawn('node_modules/.bin/lanekeeper', ['dev'], {
      cwd: this.folder,
      env: { PATH, HOME: this.#parent },
    });
    return watchProcess(child, () => child.kill('SIGINT'));
  }

  /** Starts a line that runs until it is stopped, as in a terminal of its own. */
  startShell(line: string) {
    const child = spawn('sh', ['-c', line], { ...this.#options, detached: true });
    // Like Ctrl-C, this reaches the shell's children too.
    return watchProcess(child, () => process.kill(-Number(child.pid), 'SIGINT'));
  }

  /** Loads each bundle in `cdk.out` as Lambda would, and returns the handlers' types. */
  async startBundles(): Promise<readonly string[]> {
    const files = globSync('cdk.out/asset.*/index.{js,mjs}', { cwd: this.folder });
    const code = `for (const file of ${JSON.stringify(files)}) console.log(typeof require('./' + file).handler)`;
    return (await this.runAsLambda(code)).trim().split('\n');
  }

  /** Runs a script beside a copy of `cdk.out`. As on Lambda, it has Node 24 and no packages but the AWS SDK. */
  runAsLambda(code: string): Promise<string> {
    const folder = mkdtempSync(join(this.#parent, 'lambda-'));
    cpSync(join(this.folder, 'cdk.out'), join(folder, 'cdk.out'), { recursive: true });
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(resolve('node_modules/@aws-sdk'), join(folder, 'node_modules/@aws-sdk'));
    const script = join(folder, 'main.cjs');
    writeFileSync(
      script,
      `Object.assign(process.env, ${JSON.stringify(lambdaVariables)});\n${code}`,
    );
    return this.run(process.execPath, script);
  }

  get #options() {
    const { PATH = '' } = process.env;
    const systemPaths = PATH.split(delimiter).filter((path) => !path.includes('node_modules'));
    const tools = join(this.#parent, 'tools/node_modules/.bin');
    const env = {
      ...buildEnvWithoutAws(),
      PATH: [tools, dirname(process.execPath), ...systemPaths].join(delimiter),
      NO_COLOR: '1',
      npm_config_audit: 'false',
      npm_config_before: publishedBefore.toISOString(),
      // If a command is missing, npx must not download a package of that name.
      npm_config_yes: 'false',
    };
    return { cwd: this.folder, env };
  }

  [Symbol.dispose](): void {
    rmSync(this.#parent, { recursive: true, force: true });
  }
}

/** A command of a guide, and the lines of its output that the guide shows. */
export interface Step {
  readonly command: string;
  readonly shownLines: readonly string[];
}

/** Splits the text of a `console` block at its prompts. */
export function parseSteps(session: string): readonly Step[] {
  const [, ...steps] = session.split(/^\$ /m);
  return steps.map((step) => {
    const [command = '', ...lines] = step.trim().split('\n');
    return { command, shownLines: lines.filter((line) => line !== '…') };
  });
}

function watchProcess(child: ChildProcessWithoutNullStreams, interrupt: () => void) {
  const closed = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  const waitForOutput = (pattern: RegExp) =>
    vi.waitUntil(
      () => {
        if (child.exitCode !== null) throw new Error(`the process has ended: ${output}`);
        return pattern.exec(output);
      },
      { timeout: 300_000 },
    );
  async function stop(): Promise<void> {
    if (child.exitCode === null) interrupt();
    await closed;
  }
  return { waitForOutput, [Symbol.asyncDispose]: stop };
}

const execute = promisify(execFile);

const lambdaVariables = {
  AWS_REGION: 'eu-west-1',
  LANEKEEPER_TABLES: JSON.stringify({ jobs: 'jobs', messages: 'messages' }),
  LANEKEEPER_BUCKET: 'results',
  LANEKEEPER_TARGETS: JSON.stringify({
    'wake-ups': 'arn:aws:sqs:us-east-1:123456789012:wake-ups',
    'dead-letters': 'https://sqs.eu-west-1.amazonaws.com/123456789012/dead-letters.fifo',
    events: 'arn:aws:sns:eu-west-1:123456789012:events.fifo',
  }),
};
