import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { sha256 } from '../../../core/ids.ts';
import { quoteForShell } from '../../operations/format.ts';
import { defineCommand, type Shell } from '../command.ts';
import { usageError } from '../errors.ts';
import { checkFolder, mergeManifests } from './init-folder.ts';
import { packOwnPackage, readOwnManifest } from './own-package.ts';
import { readStarter } from './starter.ts';

/** The lanekeeper that the new project depends on. */
interface Dependency {
  /** The value in the project's package.json. */
  readonly spec: string;
  /** The files that the project needs for that value, by their paths in the project. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

export const init = defineCommand({
  arguments: { usage: 'FOLDER', help: 'an empty or new folder (default: .)', min: 0, max: 1 },
  options: {
    from: {
      type: 'string',
      value: 'SPEC',
      help: "the lanekeeper to install: a version, a git URL, or a tarball's path or URL (default: the one that is running)",
    },
  },
  async run(shell, options, [path = '.']) {
    const folder = resolve(shell.cwd, path);
    const starter = readStarter(basename(folder));
    const existing = checkFolder(folder, starter);
    const lanekeeper = await chooseDependency(shell, options.from);

    const merged = mergeManifests(starter.manifest, existing ?? {});
    const dependencies = { ...merged.dependencies, lanekeeper: lanekeeper.spec };
    const manifest = `${JSON.stringify({ ...merged, dependencies }, undefined, 2)}\n`;
    const newFiles = new Map<string, string | Uint8Array>([...starter.files, ...lanekeeper.files]);
    if (existing === undefined) newFiles.set('package.json', manifest);
    for (const [name, contents] of newFiles) createFile(join(folder, name), contents);
    if (existing !== undefined) writeFileSync(join(folder, 'package.json'), manifest);

    const shownFolder = relative(shell.cwd, folder);
    shell.print('Created:');
    for (const name of [...newFiles.keys()].sort()) shell.print(`  ${join(shownFolder, name)}`);
    if (existing !== undefined) shell.print(`Updated ${join(shownFolder, 'package.json')}.`);
    shell.print('Next, run:');
    if (shownFolder !== '') shell.print(`  cd ${quoteForShell(shownFolder)}`);
    for (const command of ['npm install', 'npm test', 'npm run dev']) shell.print(`  ${command}`);
    return 'succeeded';
  },
});

/** The package is private until we hold its name on npm. Until then, a version would install somebody else's code. */
async function chooseDependency(shell: Shell, from: string | undefined): Promise<Dependency> {
  const { private: isPrivate, version } = readOwnManifest();
  if (from === undefined && isPrivate) return vendorTarball(await packOwnPackage(shell.env));
  const spec = from ?? version;
  const tarball = findTarball(spec, shell.cwd);
  if (tarball !== undefined) return vendorTarball(tarball);
  const isUrl = /^(https?|git|git\+\w+|github):/.test(spec);
  if (isPrivate && !isUrl)
    throw usageError(
      `lanekeeper is not on npm yet, so "${spec}" would install somebody else's package. Leave out --from to use the lanekeeper that is running, or pass a git URL that begins with "git+"`,
    );
  return { spec, files: new Map() };
}

/**
 * A colleague's checkout has only the project's folder, so the tarball goes into it. Each release gets a name of its
 * own, because `npm install` keeps the installed package if a tarball's name and version stay the same.
 */
function vendorTarball(contents: Uint8Array): Dependency {
  const path = `vendor/lanekeeper-${sha256(contents).slice(0, 8)}.tgz`;
  return { spec: `file:${path}`, files: new Map([[path, contents]]) };
}

/** Reads the file that `--from` names. Returns `undefined` for a version or a URL. */
function findTarball(spec: string, cwd: string): Uint8Array | undefined {
  const path = resolve(cwd, spec.replace(/^file:/, ''));
  if (existsSync(path) && statSync(path).isFile()) return readFileSync(path);
  const isPath = URL.canParse(spec) ? spec.startsWith('file:') : /^[./]|\.tgz$/.test(spec);
  if (spec !== '' && !isPath) return undefined;
  throw usageError(
    `--from must be a version, a URL or the path of an existing file, got "${spec}"`,
  );
}

function createFile(path: string, contents: string | Uint8Array): void {
  mkdirSync(dirname(path), { recursive: true });
  // The flag `wx` never overwrites a file that was created in the meantime.
  writeFileSync(path, contents, { flag: 'wx' });
}
