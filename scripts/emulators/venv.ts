import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { showProgress } from '../process.ts';

interface VenvSettings {
  readonly name: string;
  /** The path of a requirements file, which must have hashes for every package. */
  readonly requirements: string;
  /** The packages that have no wheel, and the requirements file of the tools that build them. */
  readonly sources?: { readonly packages: readonly string[]; readonly requirements: string };
}

const run = promisify(execFile);

const pythonVersion = readFileSync(
  join(import.meta.dirname, '../../.python-version'),
  'utf8',
).trim();

/**
 * Creates a virtual environment in `.venv`, unless one exists for these requirements. Returns the path of its Python.
 *
 * @throws Error if the Python version is missing or a package can't be installed
 */
export async function ensureVenv(settings: VenvSettings): Promise<string> {
  const folder = resolve('.venv', `${settings.name}-${hashRequirements(settings)}`);
  if (!existsSync(folder)) {
    const temporaryFolder = `${folder}.${process.pid}`;
    try {
      await showProgress(`installing ${settings.name} into .venv`, () =>
        install(temporaryFolder, settings),
      );
      // Another process may have created the same environment meanwhile.
      if (!existsSync(folder)) renameSync(temporaryFolder, folder);
    } finally {
      rmSync(temporaryFolder, { recursive: true, force: true });
    }
  }
  return join(folder, 'bin', 'python');
}

function hashRequirements({ requirements, sources }: VenvSettings): string {
  const hash = createHash('sha256').update(readFileSync(requirements));
  if (sources !== undefined) hash.update(readFileSync(sources.requirements));
  return hash.digest('hex').slice(0, 12);
}

async function install(folder: string, { requirements, sources }: VenvSettings): Promise<void> {
  await run(findPython(), ['-m', 'venv', folder]);
  const python = join(folder, 'bin', 'python');
  const pipInstall = [
    '-m',
    'pip',
    'install',
    '--quiet',
    '--require-hashes',
    '--only-binary',
    ':all:',
  ];
  const buildOptions: string[] = [];
  if (sources !== undefined) {
    await run(python, [...pipInstall, '-r', sources.requirements]);
    buildOptions.push('--no-build-isolation', '--no-binary', sources.packages.join(','));
  }
  await run(python, [...pipInstall, '-r', requirements, ...buildOptions]);
}

function findPython(): string {
  const python = [`python${pythonVersion}`, 'python3'].find(
    (command) => readPythonVersion(command) === pythonVersion,
  );
  if (python === undefined)
    throw new Error(`Python ${pythonVersion} was not found. Install it and try again`);
  return python;
}

/** Returns undefined if the command is missing, or is pyenv's shim for a version that isn't selected. */
function readPythonVersion(command: string): string | undefined {
  const code = 'import sys; print("%d.%d" % sys.version_info[:2])';
  try {
    return execFileSync(command, ['-c', code], { stdio: 'pipe', encoding: 'utf8' }).trim();
  } catch {
    return undefined;
  }
}
