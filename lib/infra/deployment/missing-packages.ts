import { Annotations } from 'aws-cdk-lib';
import { createBundler, type ImportOptions } from '../../plan/bundler.ts';
import { type FunctionOptions, mergeOptions } from '../function-options.ts';
import { matchesPackage } from '../lambda/bundling.ts';
import { toImportOptions } from '../project.ts';
import type { LanekeeperProps } from '../props.ts';
import type { Deployment } from './deployment.ts';

/**
 * Warns of each function that loads at its start a package that only other functions have in `nodeModules`.
 *
 * For example, a job's file imports sharp, and a queue imports that file to submit the job. The queue's function then
 * has a bundled sharp without its binaries, and can't start. This is no error, because some packages also work bundled.
 */
export function warnOfMissingPackages(
  { scope, plan }: Deployment,
  { functions = {}, functionDefaults = {} }: LanekeeperProps,
  config: string,
): void {
  const listed = Object.values(functions).flatMap((own) => own?.bundling?.nodeModules ?? []);
  const workers = plan.workers.filter(({ runOn }) => runOn === 'lambda');
  // The other built-in functions load none of the project's code.
  const schedules = plan.builtIns.schedules
    ? [{ ...plan.builtIns.schedules, name: 'schedules' }]
    : [];
  for (const { name, entry } of [...workers, ...schedules]) {
    const options = mergeOptions(functionDefaults, functions[name] ?? {});
    const missing = listed.filter((each) => !hasPackage(options, each));
    if (missing.length === 0) continue;
    const imports = toImportOptions([options.bundling ?? {}, { externalModules: missing }]);
    const loaded = listImportsAtStart(config, entry, imports);
    for (const path of loaded.filter((each) => matchesPackage(each, missing))) {
      Annotations.of(scope).addWarningV2(
        'lanekeeper:missing-package',
        `the function "${name}" loads ${path} at its start, but only another function has that package in bundling.nodeModules. If it can't be bundled, "${name}" can't start. Load it inside run or handle, with await import('${path}'). If "${name}" uses it too, add it to functions.${name}.bundling.nodeModules`,
      );
    }
  }
}

/** Whether a function finds a package outside its bundle: in Lambda's runtime, in its own files or in a layer. */
function hasPackage({ bundling = {}, layers = [] }: FunctionOptions, name: string): boolean {
  const { nodeModules = [], externalModules = [] } = bundling;
  const inLayers = layers.length > 0 ? externalModules : [];
  return matchesPackage(name, ['@aws-sdk/*', ...nodeModules, ...inLayers]);
}

/** Lists the chunks and external packages that an entry loads without an `import()`. */
function listImportsAtStart(config: string, entry: string, options: ImportOptions): string[] {
  try {
    // With `splitting`, the code behind each `import()` gets a chunk of its own.
    const settings = { entryPoints: { entry }, outdir: '.', splitting: true, write: false };
    const { outputs } = createBundler(config, options)(settings);
    const loaded = new Set(['entry.js']);
    for (const chunk of loaded)
      for (const { path, kind } of outputs[chunk]?.imports ?? [])
        if (kind !== 'dynamic-import') loaded.add(path);
    return [...loaded];
  } catch {
    // The entry may need `esbuildArgs` that only CDK passes on. CDK reports code that really can't be bundled.
    return [];
  }
}
