// Turns the template in `lib/tools/starter/` into the files of a new project, for `init`.

import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { packageRoot, readOwnManifest } from './own-package.ts';

/** The fields of a project's package.json that `init` looks at. */
export interface Manifest {
  readonly type?: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly allowScripts?: Readonly<Record<string, boolean>>;
}

export interface Starter {
  /** The project's package.json. `init` still has to say where its `lanekeeper` comes from. */
  readonly manifest: Manifest;
  /** The text of each other file, by its path in the project. */
  readonly files: ReadonlyMap<string, string>;
}

const starterFolder = join(packageRoot, 'lib/tools/starter');

/** Returns the starter's files, with a project name that is derived from the name of the project's folder. */
export function readStarter(folderName: string): Starter {
  const template = readFileSync(join(starterFolder, '_package.json'), 'utf8');
  const { dependencies, devDependencies }: Manifest = JSON.parse(template);
  const packageNames = Object.keys({ ...dependencies, ...devDependencies });
  const projectName = chooseProjectName(folderName, packageNames);
  const insertName = (text: string): string => text.replaceAll('lanekeeper-starter', projectName);

  const files = new Map<string, string>();
  for (const source of listStarterFiles()) {
    // An underscore hides files such as `_gitignore` from npm and other tools while they are part of this package.
    const name = source.replace(/^_git/, '.git').replace(/^_/, '');
    files.set(name, insertName(readFileSync(join(starterFolder, source), 'utf8')));
  }
  const manifest: Manifest = {
    ...JSON.parse(insertName(template)),
    dependencies: pinVersions(dependencies),
    devDependencies: pinVersions(devDependencies),
  };
  return { manifest, files };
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
    .filter((entry) => entry.isFile() && entry.name !== '_package.json')
    .map(({ parentPath, name }) => relative(starterFolder, join(parentPath, name)));
}

/** Replaces each `*` with the version in our own package.json, so that a project gets the packages that we have tested. */
function pinVersions(versions: Readonly<Record<string, string>> = {}): Record<string, string> {
  const tested = readOwnManifest().devDependencies;
  return Object.fromEntries(
    Object.entries(versions).map(([name, version]) => [
      name,
      version === '*' ? (tested[name] ?? version) : version,
    ]),
  );
}
