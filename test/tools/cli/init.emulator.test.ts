import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { runCli } from '../../support/cli.ts';

interface PackageJson {
  readonly name: string;
  readonly scripts: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

const readPackageJson = (path: string) => JSON.parse(readFileSync(path, 'utf8')) as PackageJson;
const ownPackage = JSON.parse(readFileSync('package.json', 'utf8')) as PackageJson & {
  version: string;
  private?: boolean;
};
const url = 'https://example.com/l.tgz';

describe('lanekeeper init', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'lanekeeper-init-'));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const listFiles = (root: string) =>
    readdirSync(root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name).slice(root.length + 1))
      .sort();

  it('creates a project in a new folder, and prints the next steps', async () => {
    const { code, stdout, stderr } = await runCli(['init', 'shop', '--from', url], { cwd: folder });

    expect([code, stderr]).toEqual([0, '']);
    expect(listFiles(join(folder, 'shop'))).toEqual([
      '.gitignore',
      'AGENTS.md',
      'README.md',
      'cdk.json',
      'functions/middleware.ts',
      'functions/orders.ts',
      'functions/receipt.ts',
      'infra/app.ts',
      'lanekeeper.config.ts',
      'package.json',
      'test/orders.localstack.test.ts',
      'test/orders.test.ts',
      'tsconfig.json',
    ]);
    expect(stdout.split('\n').map((line) => line.trim())).toEqual([
      'Created:',
      ...listFiles(folder),
      'Next, run:',
      'cd shop',
      'npm install',
      'npm test',
      'npm run dev',
      '',
    ]);
  });

  it('uses the current folder by default, even if it has the files of Git or an editor', async () => {
    for (const name of ['.git', '.vscode']) mkdirSync(join(folder, name));

    const { code, stdout } = await runCli(['init', '--from', url], { cwd: folder });

    expect(code).toBe(0);
    expect(stdout).not.toContain('cd ');
    expect(listFiles(folder)).toContain('package.json');
  });

  it('writes nothing into a folder that is not empty, and lists its files', async () => {
    for (const name of ['package.json', 'notes.txt']) writeFileSync(join(folder, name), 'mine');

    const { code, stdout, stderr } = await runCli(['init'], { cwd: folder });

    expect([code, stdout]).toEqual([1, '']);
    expect(stderr).toMatch(
      /^folder-not-empty: .* contains notes\.txt, package\.json\. .*"init my-project"/,
    );
    expect(listFiles(folder)).toEqual(['notes.txt', 'package.json']);
    expect(readFileSync(join(folder, 'package.json'), 'utf8')).toBe('mine');
  });

  it('writes nothing into a CDK project, and prints the steps that add lanekeeper to it', async () => {
    writeFileSync(join(folder, 'cdk.json'), '{}');

    const { code, stderr } = await runCli(['init'], { cwd: folder });

    expect(code).toBe(1);
    expect(stderr).toMatch(
      /is a CDK project.*\n +1\. Install .*\n +2\. .*\n +3\. Add new Lanekeeper/,
    );
    expect(listFiles(folder)).toEqual(['cdk.json']);
  });

  it('fails if a file has the folder’s name', async () => {
    writeFileSync(join(folder, 'shop'), 'mine');

    const { code, stderr } = await runCli(['init', 'shop'], { cwd: folder });

    expect(stderr).toMatch(/^folder-not-empty: .*shop is a file/);
    expect(code).toBe(1);
  });

  it.each([
    ['shop', 'shop'],
    ['Order Service', 'order-service'],
    ['2 shops', 'my-2-shops'],
    ['lanekeeper', 'my-lanekeeper'],
    ['vitest', 'my-vitest'],
    ['注文', 'my-project'],
  ])('in the folder "%s", names the project and its stack %s', async (name, expected) => {
    await runCli(['init', name, '--from', url], { cwd: folder });
    const project = join(folder, name);

    expect(readPackageJson(join(project, 'package.json')).name).toBe(expected);
    expect(readFileSync(join(project, 'infra/app.ts'), 'utf8')).toContain(`'${expected}'`);
    expect(readFileSync(join(project, 'README.md'), 'utf8')).toContain(`# ${expected}\n`);
    for (const file of listFiles(project))
      expect(readFileSync(join(project, file), 'utf8')).not.toContain('lanekeeper-starter');
  });

  it('depends on the tested versions of other packages', async () => {
    await runCli(['init', '--from', url], { cwd: folder });
    const { dependencies, devDependencies } = readPackageJson(join(folder, 'package.json'));
    const testedVersions = {
      ...ownPackage.dependencies,
      ...ownPackage.devDependencies,
      lanekeeper: url,
      // We run this version as `tsc`.
      typescript: ownPackage.devDependencies['@typescript/native']?.replace('npm:typescript@', ''),
      // Only test/project/packed runs tsx, and it installs the starter's version.
      tsx: devDependencies['tsx'],
    };

    expect({ ...testedVersions, ...dependencies, ...devDependencies }).toEqual(testedVersions);
  });

  it('takes a version from npm only once we hold the name there', async () => {
    const { stderr } = await runCli(['init', '--from', '0.1.0-next.3'], { cwd: folder });

    if (ownPackage.private) {
      expect(stderr).toContain(`"0.1.0-next.3" would install somebody else's package`);
      expect(listFiles(folder)).toEqual([]);
    } else {
      const { dependencies } = readPackageJson(join(folder, 'package.json'));
      expect(dependencies['lanekeeper']).toBe('0.1.0-next.3');
    }
  });

  // The tests in test/project/packed run the built package, which copies itself into the project.
  it('needs --from while it runs from its source and is not on npm', async () => {
    const { stderr } = await runCli(['init'], { cwd: folder });

    if (ownPackage.private) {
      expect(stderr).toContain('Run "npm pack" in its repository');
      expect(listFiles(folder)).toEqual([]);
    } else {
      const { dependencies } = readPackageJson(join(folder, 'package.json'));
      expect(dependencies['lanekeeper']).toBe(ownPackage.version);
    }
  });

  it('depends on the git URL that --from names', async () => {
    const gitUrl = 'git+ssh://git@git.example/lanekeeper.git#main';

    await runCli(['init', '--from', gitUrl], { cwd: folder });

    expect(readPackageJson(join(folder, 'package.json')).dependencies['lanekeeper']).toBe(gitUrl);
  });

  describe('in a folder in which lanekeeper is installed', () => {
    const installed = { dependencies: { lanekeeper: 'file:../l.tgz' } };
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
    const write = (name: string, text: string): void => {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    };

    it("adds the starter, and keeps the user's files, fields and packages", async () => {
      const own = {
        name: 'mine',
        scripts: { lint: 'biome ci', test: 'echo "Error: no test specified" && exit 1' },
        dependencies: { ...installed.dependencies, esbuild: '^0.25.0' },
        devDependencies: { zod: '^4.1.0' },
      };
      write('package.json', JSON.stringify(own));
      for (const name of ['package-lock.json', 'src/shop.ts']) write(name, 'mine');

      const { code, stdout } = await runCli(['init', '--from', url], { cwd: folder });

      const manifest = readPackageJson(join(folder, 'package.json'));
      expect(code).toBe(0);
      expect(stdout).toContain('Updated package.json.');
      expect(manifest).toMatchObject({
        name: 'mine',
        type: 'module',
        scripts: { lint: 'biome ci', test: expect.stringContaining('vitest') },
        dependencies: { lanekeeper: url, esbuild: '^0.25.0', '@middy/core': expect.any(String) },
        devDependencies: { zod: '^4.1.0', vitest: expect.any(String) },
      });
      expect(manifest.dependencies).not.toHaveProperty('zod');
      expect(manifest.devDependencies).not.toHaveProperty('esbuild');
      expect([read('package-lock.json'), read('src/shop.ts')]).toEqual(['mine', 'mine']);
    });

    it.each([
      ['a file of the starter', 'README.md', {}, 'contains README.md.'],
      ['a folder of the starter', 'test/mine.ts', {}, 'contains test.'],
      ['a vendor folder', 'vendor/l.tgz', {}, 'contains vendor.'],
      ['CommonJS', 'index.js', { type: 'commonjs' }, 'has its own "type"'],
      ['a test script', 'index.js', { scripts: { test: 'jest' } }, 'has its own "test" script'],
    ])(
      'changes nothing if the user has %s, and advises a new folder',
      async (_, name, fields, problem) => {
        const manifest = JSON.stringify({ ...installed, ...fields });
        write('package.json', manifest);
        write(name, 'mine');

        const { code, stderr } = await runCli(['init', '--from', url], { cwd: folder });

        expect(code).toBe(1);
        expect(stderr).toContain(problem);
        expect(listFiles(folder)).toEqual([name, 'package.json'].sort());
        expect([read(name), read('package.json')]).toEqual(['mine', manifest]);
        const advice = /as in "(.+)"/.exec(stderr)?.[1]?.split(' ') ?? [];
        expect(await runCli([...advice, '--from', url], { cwd: folder })).toMatchObject({
          code: 0,
        });
        expect(listFiles(folder)).toContain('my-project/package.json');
      },
    );
  });

  it.each(['l.tgz', 'file:l.tgz'])('copies %s into the project, under its hash', async (spec) => {
    writeFileSync(join(folder, 'l.tgz'), 'packed');

    const { stdout } = await runCli(['init', 'shop', '--from', spec], { cwd: folder });

    const { dependencies } = readPackageJson(join(folder, 'shop/package.json'));
    const path = 'vendor/lanekeeper-88cb8a08.tgz';
    expect(dependencies['lanekeeper']).toBe(`file:${path}`);
    expect(readFileSync(join(folder, 'shop', path), 'utf8')).toBe('packed');
    expect(stdout).toContain(`shop/${path}`);
  });

  it.each([
    ['two folders', ['a', 'b'], /expected FOLDER, got "a b"/],
    ['a missing tarball', ['--from=typo.tgz'], /existing file, got "typo.tgz"/],
    ['a folder instead of a tarball', ['--from=..'], /existing file, got "\.\."/],
    ['an empty --from', ['--from='], /--from needs a value, got ""/],
    ['an unknown option', ['--force'], /Unknown option '--force'/],
  ])('exits with 2 for %s', async (_, args, message) => {
    const { code, stderr } = await runCli(['init', ...args], { cwd: folder });

    expect(stderr).toMatch(message);
    expect(code).toBe(2);
    expect(listFiles(folder)).toEqual([]);
  });
});
