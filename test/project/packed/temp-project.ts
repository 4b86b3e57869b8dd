import { type ChildProcessWithoutNullStreams, execFile, execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { inject, vi } from 'vitest';
import { buildEnvWithoutAws } from '../../../scripts/emulators/client-env.ts';

/** When we last updated a dependency. Nothing newer is installed, so that a release elsewhere can't break these tests. */
export const publishedBefore = new Date(
  execSync('git log -1 --format=%cI -- package-lock.json', { encoding: 'utf8' }).trim(),
);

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
    // The file may be a hard link that `createStarter` has shared with other projects.
    rmSync(path, { force: true });
    writeFileSync(
      path,
      typeof content === 'string' ? content : JSON.stringify(content, undefined, 2),
    );
  }

  /** Makes npm prefer the versions of this repository, which are in its cache. */
  async #copyLockFile(): Promise<void> {
    const lock = JSON.parse(readFileSync('package-lock.json', 'utf8'));
    const registry = await this.readRegistry();
    // Our lock file names no registry. Without an address, npm would download each package's list of versions.
    for (const [path, entry] of Object.entries<Record<string, string>>(lock.packages)) {
      if (entry['integrity'] === undefined) continue;
      const { name = path.replace(/.*node_modules\//, ''), version } = entry;
      entry['resolved'] ??= `${registry}/${name}/-/${name.replace(/.*\//, '')}-${version}.tgz`;
    }
    this.writeFile('package-lock.json', lock);
  }

  async readRegistry(): Promise<string> {
    return (await this.run('npm', 'config', 'get', 'registry')).trim().replace(/\/$/, '');
  }

  /** Creates a project with this repository's version of the CDK, and installs nothing yet. */
  async runCdkInit(): Promise<void> {
    const cdk = resolve('node_modules/.bin/cdk');
    await this.run(cdk, 'init', 'app', '--language', 'typescript', '--generate-only');
    await this.#copyLockFile();
  }

  /** Installs the project's dependencies and the given packages with npm. */
  async install(...packages: readonly string[]): Promise<void> {
    await this.#copyLockFile();
    await this.run('npm', 'install', ...packages);
  }

  /** Installs programs, such as pnpm or another Node, outside the project. Later commands find them first. */
  async installTools(...packages: readonly string[]): Promise<void> {
    this.writeFile('../tools/package.json', { allowScripts: { node: true, pnpm: true } });
    await this.shell(`cd ../tools && npm install ${packages.join(' ')}`);
  }

  /**
   * Creates a project with `lanekeeper init` from the packed package, and installs its dependencies. Only the first
   * project of a run does that work. Later projects get hard links to its files, so change them only with `writeFile`.
   */
  async createStarter(): Promise<void> {
    const shared = join(dirname(inject('tarball')), 'starter');
    if (existsSync(shared)) return linkFiles(shared, this.#parent);

    await this.installTools('--legacy-peer-deps', inject('tarball'));
    await this.run('lanekeeper', 'init', '--from', inject('tarball'));
    await this.install();

    const incomplete = mkdtempSync(`${shared}-`);
    await linkFiles(this.#parent, incomplete);
    // Another test file may have installed the starter meanwhile.
    if (!existsSync(shared)) renameSync(incomplete, shared);
  }

  /** Creates a project with `lanekeeper init`, and gives it the files of a guide instead of the starter's tests. */
  async followGuide(page: string, ownFiles: Readonly<Record<string, string>>): Promise<void> {
    await this.createStarter();
    await this.run('rm', '-r', 'test');
    for (const { name, code } of readPage(page).files) this.writeFile(name, code);
    for (const [name, code] of Object.entries(ownFiles)) this.writeFile(name, code);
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

  /** Starts `lanekeeper dev` where it finds no program but Node, no credentials and no other variable. */
  startDev() {
    const PATH = [join(this.#parent, 'tools/node_modules/.bin'), dirname(process.execPath)].join(
      delimiter,
    );
    const child = spawn('node_modules/.bin/lanekeeper', ['dev'], {
      cwd: this.folder,
      env: { PATH, HOME: this.#parent },
    });
    return watchProcess(child);
  }

  /** Loads each bundle in `cdk.out` as Lambda would, and returns the handlers' types. */
  async startBundles(): Promise<readonly string[]> {
    const files = globSync('cdk.out/asset.*/index.{js,mjs}', { cwd: this.folder });
    const code = `for (const file of ${JSON.stringify(files)}) console.log(typeof require('./' + file).handler)`;
    return (await this.runAsLambda(code)).trim().split('\n');
  }

  /** Runs a script beside a copy of `cdk.out`. As on Lambda, it has no packages but the AWS SDK. */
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
      // `npm run --silent` would pass its level on, and so hide the errors that tests expect.
      npm_config_loglevel: 'notice',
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

/** Reads the files and the commands that a page of the docs shows. */
export function readPage(path: string) {
  const text = readFileSync(path, 'utf8');
  const blocks = [...text.matchAll(/^```ts\n\/\/ (\S+)\n(.*?)^```/gms)];
  const lines = text.replaceAll(/\\\n */g, '').split('\n');
  return {
    files: blocks.map(([, name = '', code = '']) => ({ name, code })),
    findCommand(start: string): string {
      const command = lines.find((line) => line.startsWith(start));
      if (command === undefined) throw new Error(`${path} has no command "${start}"`);
      return command;
    },
  };
}

async function linkFiles(source: string, target: string): Promise<void> {
  await execute('cp', ['-al', `${source}/.`, target]);
}

function watchProcess(child: ChildProcessWithoutNullStreams) {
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
    if (child.exitCode === null) child.kill('SIGINT');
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
