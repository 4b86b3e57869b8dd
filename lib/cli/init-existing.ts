import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { permanent } from '../core/failure.ts';
import { quoteForShell } from '../operations/format.ts';
import {
  type InitPlan,
  type PackageJson,
  packageRoot,
  readPackageJson,
  readStarterFile,
} from './starter.ts';

const addedFiles: readonly string[] = [
  'functions/greet.ts',
  'test/greet.test.ts',
  'lanekeeper.config.ts',
];

/** Plans the starter's job for a CDK project, in that project's module format and for its test runner. */
export function planExistingProject(folder: string, packageSpec: string): InitPlan {
  const packageJson = readPackageJson(folder);
  const installed = Object.keys({ ...packageJson.dependencies, ...packageJson.devDependencies });
  const extension = chooseImportExtension(readTsconfig(folder), packageJson);
  const usesJest = installed.includes('jest') && !installed.includes('vitest');
  const hasJestGlobals = installed.includes('@types/jest');

  const adapt = (starterCode: string) => {
    const code = starterCode.replaceAll(".ts';", `${extension}';`);
    if (!usesJest) return code;
    return hasJestGlobals
      ? code.replace(/^import .* 'vitest';\r?\n/m, '')
      : code.replace("'vitest'", "'@jest/globals'");
  };
  const jestTypes = hasJestGlobals ? '@types/jest' : '@jest/globals';
  const command = findInstallCommand(folder);
  const formatInstall = (prefix: string, names: readonly string[]) => {
    const missing = names
      .filter((name) => !installed.includes(name))
      .map((name) => (name === 'lanekeeper' ? quoteForShell(`${name}@${packageSpec}`) : name));
    return missing.length === 0 ? [] : [`${prefix} ${missing.join(' ')}`];
  };
  // npm and pnpm install peer dependencies by themselves.
  const peers = command === 'yarn add' ? listRequiredPeers() : [];

  return {
    files: new Map(addedFiles.map((name) => [name, adapt(readStarterFile(name))])),
    commands: [
      ...formatInstall(command, ['lanekeeper', 'zod', ...peers]),
      ...formatInstall(`${command} -D`, ['esbuild', 'tsx', usesJest ? jestTypes : 'vitest']),
      usesJest ? 'npx jest' : 'npx vitest run',
    ],
    stackCode: [
      "import { Lanekeeper } from 'lanekeeper/infra';",
      "new Lanekeeper(this, 'Lanekeeper', { config: 'lanekeeper.config.ts' });",
    ],
  };
}

function readTsconfig(folder: string): string {
  const path = join(folder, 'tsconfig.json');
  if (existsSync(path)) return readFileSync(path, 'utf8');
  throw permanent(
    'tsconfig-missing',
    `${folder} has no tsconfig.json, but init adds TypeScript files. Set up TypeScript first, or create a new project with "lanekeeper init my-project"`,
  );
}

function chooseImportExtension(tsconfig: string, { type }: PackageJson): string {
  // The file may contain comments, so it can't be parsed as JSON.
  if (/(^|[{,])\s*"(allowImportingTs|rewriteRelativeImport)Extensions":\s*true/m.test(tsconfig))
    return '.ts';
  return type === 'module' ? '.js' : '';
}

/** In a monorepo, the lock file is in a parent folder. */
function findInstallCommand(folder: string): string {
  if (existsSync(join(folder, 'pnpm-lock.yaml'))) return 'pnpm add';
  if (existsSync(join(folder, 'yarn.lock'))) return 'yarn add';
  const isLast = existsSync(join(folder, 'package-lock.json')) || dirname(folder) === folder;
  return isLast ? 'npm install' : findInstallCommand(dirname(folder));
}

function listRequiredPeers(): readonly string[] {
  const { peerDependencies = {}, peerDependenciesMeta = {} } = readPackageJson(packageRoot);
  return Object.keys(peerDependencies).filter((name) => !peerDependenciesMeta[name]?.optional);
}
