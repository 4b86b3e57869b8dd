import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fatal } from '../../../core/failures/failure.ts';
import { quoteForShell } from '../../operations/format.ts';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';

const packageRoot = fileURLToPath(new URL('../../../../', import.meta.url));
const starterFolder = join(packageRoot, 'lib/tools/starter');

export const init = defineCommand({
  arguments: { usage: 'FOLDER', help: 'an empty or new folder (default: .)', min: 0, max: 1 },
  options: {
    from: {
      type: 'string',
      value: 'SPEC',
      help: "the lanekeeper to install: a version, or a tarball's path or URL (default: this version)",
    },
  },
  async run(shell, options, [path = '.']) {
    const folder = resolve(shell.cwd, path);
    requireEmptyFolder(folder);
    const ownPackage = readJson(join(packageRoot, 'package.json'));
    const source = options.from ?? ownPackage.version;
    const tarball = findTarball(source, shell.cwd);
    if (ownPackage.private && !tarball) requireUrl(source);
    const copy = tarball && copyTarball(tarball, folder);
    const versions = { ...ownPackage.devDependencies, lanekeeper: copy ? `file:${copy}` : source };
    const names = [...(copy ? [copy] : []), ...copyStarter(folder, versions)];

    const shownFolder = relative(shell.cwd, folder);
    shell.print('Created:');
    for (const name of names.sort()) shell.print(`  ${join(shownFolder, name)}`);
    shell.print('Next, run:');
    if (shownFolder !== '') shell.print(`  cd ${quoteForShell(shownFolder)}`);
    for (const command of ['npm install', 'npm test', 'npm run dev']) shell.print(`  ${command}`);
    return 'succeeded';
  },
});

/** Git, editors and macOS create these in a folder that its user considers empty. */
const toolFiles: readonly string[] = ['.git', '.idea', '.vscode', '.DS_Store'];

/** The project may not have installed lanekeeper yet, so we name the page in the package that is running. */
const stepsForCdkProject = `To add lanekeeper to it, take these steps from ${packageRoot}docs/get-started.md#add-it-to-your-own-project
  1. Install lanekeeper, zod and esbuild.
  2. List your queues and jobs in lanekeeper.config.ts.
  3. Add new Lanekeeper(this, 'Lanekeeper', { config: 'lanekeeper.config.ts' }) to your stack.`;

function requireEmptyFolder(folder: string): void {
  if (!existsSync(folder)) return;
  const advice = 'Choose an empty or new folder, for example with "lanekeeper init my-project"';
  if (!statSync(folder).isDirectory())
    throw fatal('folder-not-empty', `${folder} is a file. ${advice}`);
  const names = readdirSync(folder).filter((name) => !toolFiles.includes(name));
  if (names.length === 0) return;
  if (names.includes('cdk.json'))
    throw fatal(
      'folder-not-empty',
      `${folder} is a CDK project, and init only creates new ones. ${stepsForCdkProject}`,
    );
  const more = names.length > 5 ? ` and ${names.length - 5} more` : '';
  throw fatal(
    'folder-not-empty',
    `${folder} contains ${names.slice(0, 5).join(', ')}${more}. ${advice}`,
  );
}

/** Returns the path of the file that `--from` names, or `undefined` for a version or a URL. */
function findTarball(spec: string, cwd: string): string | undefined {
  const path = resolve(cwd, spec.replace(/^file:/, ''));
  if (existsSync(path) && statSync(path).isFile()) return path;
  const isPath = URL.canParse(spec) ? spec.startsWith('file:') : /^[./]|\.tgz$/.test(spec);
  if (spec !== '' && !isPath) return undefined;
  throw usageError(
    `--from must be a version, a URL or the path of an existing file, got "${spec}"`,
  );
}

/** The package is private until we hold its name on npm. Until then, a version would install somebody else's code. */
function requireUrl(spec: string): void {
  if (/^https?:/.test(spec)) return;
  throw usageError(
    `lanekeeper is not on npm yet, so "${spec}" would install somebody else's package. Run "npm pack" in lanekeeper's repository, and pass the tarball with --from`,
  );
}

/** A colleague's checkout has only the project's folder, so the tarball goes into it. Returns its path there. */
function copyTarball(tarball: string, folder: string): string {
  const name = `vendor/${basename(tarball)}`;
  cpSync(tarball, join(folder, name), { dereference: true });
  return name;
}

/**
 * Writes the files of `lib/tools/starter/` with the project's own name, and returns their paths in the project.
 *
 * @param versions - these replace each `*` in its package.json, so that a project gets the packages that we have tested
 */
function copyStarter(folder: string, versions: Readonly<Record<string, string>>): string[] {
  const packageJson = readJson(join(starterFolder, '_package.json'));
  for (const list of [packageJson.dependencies, packageJson.devDependencies])
    for (const name of Object.keys(list)) list[name] = versions[name] ?? list[name];
  const dependencies = { ...packageJson.dependencies, ...packageJson.devDependencies };
  const projectName = chooseProjectName(basename(folder), Object.keys(dependencies));

  return listStarterFiles().map((source) => {
    const text =
      source === '_package.json'
        ? `${JSON.stringify(packageJson, undefined, 2)}\n`
        : readFileSync(join(starterFolder, source), 'utf8');
    // An underscore hides files such as `_gitignore` from npm and other tools while they are part of this package.
    const name = source.replace(/^_git/, '.git').replace(/^_/, '');
    const target = join(folder, name);
    mkdirSync(dirname(target), { recursive: true });
    // The flag `wx` never overwrites a file that was created in the meantime.
    writeFileSync(target, text.replaceAll('lanekeeper-starter', projectName), { flag: 'wx' });
    return name;
  });
}

/** Returns a name that both npm and CloudFormation accept, and that no dependency has. */
function chooseProjectName(folderName: string, dependencies: readonly string[]): string {
  const name = folderName
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '')
    .slice(0, 100);
  if (name === '') return 'my-project';
  return /^[a-z]/.test(name) && !dependencies.includes(name) ? name : `my-${name}`;
}

function listStarterFiles(): readonly string[] {
  return readdirSync(starterFolder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(starterFolder, join(parentPath, name)));
}

const readJson = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
