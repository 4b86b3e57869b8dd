import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { permanent } from '../core/failure.ts';
import { configFileNames } from '../dev/load-config.ts';
import { quoteForShell } from '../operations/format.ts';
import { defineCommand } from './command.ts';
import { usageError } from './errors.ts';
import { planExistingProject } from './init-existing.ts';
import { type InitPlan, packageRoot, planNewProject, readPackageJson } from './starter.ts';

export const init = defineCommand({
  arguments: {
    usage: 'FOLDER',
    help: 'an empty or new folder, or a CDK project (default: .)',
    min: 0,
    max: 1,
  },
  options: {
    from: {
      type: 'string',
      value: 'SPEC',
      help: "the lanekeeper to install: a version, or a tarball's path or URL (default: this version)",
    },
  },
  async run(shell, options, [path = '.']) {
    const folder = resolve(shell.cwd, path);
    const isCdkProject = ['cdk.json', 'package.json'].every((name) =>
      existsSync(join(folder, name)),
    );
    if (!isCdkProject) requireEmptyFolder(folder);
    const spec = resolvePackageSpec(options.from, shell.cwd, folder);
    const plan = isCdkProject ? planExistingProject(folder, spec) : planNewProject(folder, spec);
    writeFiles(folder, plan);
    for (const line of formatNextSteps(plan, relative(shell.cwd, folder))) shell.print(line);
    return 'succeeded';
  },
});

/** Git, editors and macOS create these in a folder that its user considers empty. */
const toolFiles: readonly string[] = ['.git', '.idea', '.vscode', '.DS_Store'];

function requireEmptyFolder(folder: string): void {
  if (!existsSync(folder)) return;
  const advice =
    'Choose a folder with cdk.json and package.json, or an empty or new one, for example with "lanekeeper init my-project"';
  if (!statSync(folder).isDirectory())
    throw permanent('folder-not-empty', `${folder} is a file. ${advice}`);
  const names = readdirSync(folder).filter((name) => !toolFiles.includes(name));
  if (names.length === 0) return;
  const more = names.length > 5 ? ` and ${names.length - 5} more` : '';
  throw permanent(
    'folder-not-empty',
    `${folder} contains ${names.slice(0, 5).join(', ')}${more}. ${advice}`,
  );
}

/** Returns the value for the project's dependency on lanekeeper. A path becomes relative to the project. */
function resolvePackageSpec(spec: string | undefined, cwd: string, folder: string): string {
  if (spec === undefined) return readPackageJson(packageRoot).version;
  const path = resolve(cwd, spec);
  if (spec !== '' && existsSync(path)) return `file:${relative(folder, path)}`;
  const isPath = /^[./]|\.tgz$/.test(spec) && !URL.canParse(spec);
  if (spec !== '' && !isPath) return spec;
  throw usageError(
    `--from must be a version, a URL or the path of an existing file, got "${spec}"`,
  );
}

function writeFiles(folder: string, { files }: InitPlan): void {
  // The new config would hide one with another extension.
  const names = new Set([...files.keys(), ...configFileNames]);
  const existing = [...names].filter((name) => existsSync(join(folder, name)));
  if (existing.length > 0)
    throw permanent(
      'file-exists',
      `${folder} already has ${existing.join(', ')}, so nothing was written. Move these files away, then try again`,
    );

  for (const [name, text] of files) {
    const target = join(folder, name);
    mkdirSync(dirname(target), { recursive: true });
    // The flag `wx` never overwrites a file that was created in the meantime.
    writeFileSync(target, text, { flag: 'wx' });
  }
}

function formatNextSteps(
  { files, commands, stackCode }: InitPlan,
  folder: string,
): readonly string[] {
  const formatSection = (title: string, lines: readonly string[]) => [
    title,
    ...lines.map((line) => `  ${line}`),
  ];
  const changeFolder = folder === '' ? [] : [`cd ${quoteForShell(folder)}`];
  return [
    ...formatSection('Created:', [...files.keys()].map((name) => join(folder, name)).sort()),
    ...formatSection('Next, run:', [...changeFolder, ...commands]),
    ...(stackCode === undefined ? [] : formatSection('Then add this to your stack:', stackCode)),
  ];
}
