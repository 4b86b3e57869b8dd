import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { createBundler, defineCommonJsGlobals } from '../../../plan/bundler.ts';
import { readProject } from '../../../plan/config/read-project.ts';
import { createManifest } from '../../../plan/manifest.ts';
import { createPlan, type PlannedFunction } from '../../../plan/plan.ts';
import { findConfigFile } from '../../dev/load-config.ts';
import { defineCommand } from '../command.ts';

export const build = defineCommand({
  options: {},
  notes:
    "It replaces the folder .lanekeeper/build beside the config, and needs no AWS credentials.\nThe config's code runs with the variables of your shell.",
  async run(shell) {
    const environment = shell.env as Record<string, string>;
    const project = readProject(findConfigFile(shell.configPath, shell.cwd), { environment });
    const plan = createPlan(project);
    const manifest = createManifest(plan);
    const functions = [...plan.workers, ...Object.values(plan.builtIns)];

    const folder = join(dirname(project.file), '.lanekeeper', 'build');
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
    bundleFunctions(project.file, functions, folder);
    // The manifest comes last, so that a build that failed can't be deployed.
    const path = join(folder, 'manifest.json');
    writeFileSync(path, `${JSON.stringify(manifest, undefined, 2)}\n`);

    shell.print(`Bundled ${functions.map(({ id }) => id).join(', ')}`);
    shell.print(`Wrote ${relative(shell.cwd, path)}`);
    return 'succeeded';
  },
});

/** Writes `<id>/index.mjs` and its source map for each function, with the defaults of the construct. */
function bundleFunctions(config: string, functions: readonly PlannedFunction[], outdir: string) {
  const bundle = createBundler(config, {});
  bundle({
    absWorkingDir: dirname(config),
    entryPoints: functions.map(({ id, entry }) => ({ in: entry, out: `${id}/index` })),
    outdir,
    outExtension: { '.js': '.mjs' },
    target: 'node24',
    minify: true,
    sourcemap: true,
    sourcesContent: false,
    banner: { js: defineCommonJsGlobals },
  });
}
