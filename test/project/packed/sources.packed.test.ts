// Installs lanekeeper from both sources that users have while it is not on npm: its git repository and a tarball.

import { cpSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { applyEdit } from '../docs/examples.ts';
import { readmeExample } from '../docs/readme.ts';
import { readPage, TempProject } from './temp-project.ts';
import { TempRepository } from './temp-repository.ts';

describe.each(['git', 'a tarball'])('an install from %s into an empty folder', (source) => {
  const project = new TempProject();
  afterAll(() => project[Symbol.dispose]());

  // The source is deleted after the install, so the tests fail if the new project still depends on it.
  beforeAll(async () => {
    if (source === 'git') {
      using repository = new TempRepository();
      await project.shell(createInstallCommand(repository.commit()));
    } else {
      const tarball = join(project.folder, '../lanekeeper.tgz');
      cpSync(inject('tarball'), tarball);
      await project.shell(createInstallCommand(tarball));
      rmSync(tarball);
    }
  });

  it("runs the README's example", async () => {
    for (const { name, code } of readPage('README.md').files) project.writeFile(name, code);

    const output = await project.run('node', 'src/freeze.ts');

    expect(output).toBe(readmeExample.output);
    expect(output).toContain('result: 20 dollars, by worker 2\n');
  });

  it('becomes a project whose test passes after lanekeeper init', async () => {
    await project.shell('npx --no-install lanekeeper init && npm install');

    const { packages } = JSON.parse(project.readFile('package-lock.json'));
    expect(packages['node_modules/lanekeeper'].resolved).toMatch(/^file:vendor\/.+\.tgz$/);
    expect(await project.shell('npm test')).toContain('Tests  1 passed (1)');
  });
});

describe('an install from git fails, and leaves no package', () => {
  it('if the build fails', async () => {
    using project = new TempProject();
    using repository = new TempRepository();
    repository.keepOnlyPackages('typescript');
    repository.editFile('lib/index.ts', (text) => `const = 1;\n${text}`);

    const installing = project.run('npm', 'install', repository.commit());

    await expect(installing).rejects.toThrow(/lib\/index\.ts\(1,\d+\): error TS/);
    expect(existsSync(join(project.folder, 'node_modules/lanekeeper'))).toBe(false);
  });

  it.each([
    // "Get started" explains this code. npm 10 runs `prepare` in spite of the flag, and finds no compiler here.
    ['--ignore-scripts', 'node_modules', /EISDIR|can't be built/],
    ['--global --prefix=.', 'lib/node_modules', /can't be built.*Run "npm pack GIT_URL"/s],
  ])('with %s', async (flags, packagesFolder, error) => {
    using project = new TempProject();
    using repository = new TempRepository();
    repository.keepOnlyPackages();

    const installing = project.shell(`npm install ${flags} ${repository.commit()}`);

    await expect(installing).rejects.toThrow(error);
    expect(existsSync(join(project.folder, packagesFolder, 'lanekeeper'))).toBe(false);
  });
});

describe('the package is built once', () => {
  it.each([
    [
      'by npm pack, and not by npm ci',
      'cd REPOSITORY && npm install && npm ci && npm pack',
      'build',
    ],
    ['by an install from git', 'npm install git+file://REPOSITORY', 'prepare'],
  ])('%s', async (_, command, script) => {
    using project = new TempProject();
    using repository = new TempRepository();
    project.writeFile('builds.log', '');
    repository.keepOnlyPackages('typescript');
    // This stands in for the build. It logs the npm script that has started it, and turns off the guard as the real build does.
    repository.editFile(
      'scripts/choose.ts',
      () => `import { appendFileSync } from 'node:fs';
        appendFileSync(${JSON.stringify(join(project.folder, 'builds.log'))}, process.env.npm_lifecycle_event);
        process.argv[2] = 'off';
        await import('./pack-guard/main.ts');`,
    );
    repository.commit();

    await project.shell(command.replace('REPOSITORY', repository.folder));

    expect(project.readFile('builds.log')).toBe(script);
  });
});

/** Returns the install command of "Get started", with a real source in place of its example address. */
function createInstallCommand(source: string): string {
  const step = readPage('docs/get-started.md').findCommand('1. Run `npm install ');
  const [, command = ''] = step.split('`');
  return applyEdit(command, [/git\+\S+/, source]);
}
