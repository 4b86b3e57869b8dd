import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { listFiles, pages } from '../docs/pages.ts';

interface LockfileEntry {
  readonly integrity?: string;
  readonly inBundle?: boolean;
  readonly link?: boolean;
  readonly license?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly peerDependencies: Readonly<Record<string, string>>;
}

const { dependencies, peerDependencies } = JSON.parse(
  readFileSync('package.json', 'utf8'),
) as Manifest;
const directDependencies = Object.keys({ ...dependencies, ...peerDependencies });
const page = readFileSync('CONTRIBUTING.md', 'utf8');
const lockfile = readLockfile('package-lock.json');

function readLockfile(file: string): Readonly<Record<string, LockfileEntry>> {
  return JSON.parse(readFileSync(file, 'utf8')).packages;
}

/** Resolves a dependency of the package at the lockfile path `parent`, as Node does. */
function resolvePackage(parent: string, name: string): string | undefined {
  const path = `${parent === '' ? '' : `${parent}/`}node_modules/${name}`;
  if (lockfile[path] !== undefined || parent === '') return path;
  return resolvePackage(parent.slice(0, Math.max(0, parent.lastIndexOf('/node_modules/'))), name);
}

/** Lists the packages that users install: dependencies, peer dependencies and their transitive dependencies. */
function listInstalledPackages(): readonly LockfileEntry[] {
  const paths = new Set(directDependencies.map((name) => resolvePackage('', name)));
  for (const path of paths) {
    const { dependencies: requiredDependencies, optionalDependencies } = lockfile[path ?? ''] ?? {};
    for (const name of Object.keys({ ...requiredDependencies, ...optionalDependencies }))
      paths.add(resolvePackage(path ?? '', name));
  }
  return [...paths].flatMap((path) => lockfile[path ?? ''] ?? []);
}

describe.each([
  'package-lock.json',
  'docs/site/package-lock.json',
  'scripts/large-tools/package-lock.json',
  'test/project/aws-rules/tools/package-lock.json',
])('%s', (file) => {
  it('has a hash for each package', () => {
    const packages = readLockfile(file);
    // Entries outside node_modules, and links to them, are this repository's workspaces.
    const pathsWithoutHash = Object.entries(packages)
      .filter(([path, { link }]) => path.includes('node_modules/') && !link)
      .filter(([, { integrity, inBundle }]) => !inBundle && !integrity)
      .map(([path]) => path);

    expect(Object.keys(packages).length).toBeGreaterThan(100);
    expect(pathsWithoutHash).toEqual([]);
  });
});

describe('a command that a page or a message suggests', () => {
  it('never lets npx download a package with our name, which would run with the AWS credentials of its user', () => {
    const unsafe = [...pages, ...listFiles('lib', '.ts')].filter((path) =>
      /npx (-y |--yes )?lanekeeper/.test(readFileSync(path, 'utf8')),
    );

    expect(unsafe, 'Write "npx --no-install lanekeeper"').toEqual([]);
  });
});

describe('the job that publishes', () => {
  it('runs no install script, which could download code that the lockfile does not cover', () => {
    const workflow = readFileSync('.github/workflows/release.yml', 'utf8');

    expect(workflow.match(/\bnpm (ci|i|install)\b.*/g)).toEqual(['npm ci --ignore-scripts']);
  });
});

describe('CONTRIBUTING.md', () => {
  it('lists the licences of all packages that users install', () => {
    const [, documentedLicences = ''] = /is under: (.*)\.$/m.exec(page) ?? [];

    const licences = new Set(listInstalledPackages().map(({ license }) => license));

    expect([...licences].sort()).toEqual(documentedLicences.split(', ').sort());
  });
});
