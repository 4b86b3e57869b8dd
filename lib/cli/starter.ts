import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

export const packageRoot = fileURLToPath(new URL('../../', import.meta.url));
const starterFolder = join(packageRoot, 'starter');

/** The project's name in the files of `starter/`. */
const namePlaceholder = 'lanekeeper-starter';

/** The files that `lanekeeper init` writes, and the steps that it leaves to the user. */
export interface InitPlan {
  /** The text of each file, by its path in the project. */
  readonly files: ReadonlyMap<string, string>;
  readonly commands: readonly string[];
  /** The lines to add to an existing stack. */
  readonly stackCode?: readonly string[];
}

export interface PackageJson {
  version: string;
  type?: string;
  dependencies?: Record<string, string>;
  devDependencies?: Record<string, string>;
  peerDependencies?: Record<string, string>;
  peerDependenciesMeta?: Record<string, { optional?: boolean }>;
}

/** Plans a copy of the whole starter project. */
export function planNewProject(folder: string, packageSpec: string): InitPlan {
  const packageJson: PackageJson = JSON.parse(readStarterFile('_package.json'));
  packageJson.dependencies = { ...packageJson.dependencies, lanekeeper: packageSpec };
  const projectName = chooseProjectName(basename(folder), packageJson);
  const names = readdirSync(starterFolder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(starterFolder, join(parentPath, name)));

  const files = new Map<string, string>();
  for (const name of names) {
    const text =
      name === '_package.json'
        ? `${JSON.stringify(packageJson, undefined, 2)}\n`
        : readStarterFile(name);
    // An underscore hides files such as `_gitignore` from npm and other tools while they are part of this package.
    const target = name.replace(/^_git/, '.git').replace(/^_/, '');
    files.set(target, text.replaceAll(namePlaceholder, projectName));
  }
  return { files, commands: ['npm install', 'npm test', 'npx lanekeeper dev'] };
}

/** Returns a name that both npm and CloudFormation accept, and that no dependency has. */
function chooseProjectName(folderName: string, packageJson: PackageJson): string {
  const name = folderName
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '')
    .slice(0, 100);
  if (name === '') return 'my-project';
  const dependencies = { ...packageJson.dependencies, ...packageJson.devDependencies };
  return /^[a-z]/.test(name) && !Object.hasOwn(dependencies, name) ? name : `my-${name}`;
}

export function readStarterFile(name: string): string {
  return readFileSync(join(starterFolder, name), 'utf8');
}

export function readPackageJson(folder: string): PackageJson {
  // Unlike `JSON.parse`, this accepts a byte order mark, as npm does, and its errors name the file.
  return createRequire(import.meta.url)(join(folder, 'package.json'));
}
