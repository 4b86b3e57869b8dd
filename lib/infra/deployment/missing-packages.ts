/*
 * Warns at synthesis if a Lambda function may fail to start because a package is missing.
 *
 * Some packages, such as sharp, contain binaries and can't be bundled. The user lists such a package in the
 * `bundling.nodeModules` of the function that needs it, and CDK installs it there. But another function may import the
 * package by accident. Suppose that a job's file imports sharp, and a queue's handler imports that file to submit the
 * job. The queue's function then has a bundled sharp without its binaries, and can't start. We only warn, because some
 * packages also work when they are bundled.
 */

import { Annotations } from 'aws-cdk-lib';
import { createBundler, type ImportOptions } from '../../plan/bundler.ts';
import { type FunctionOptions, mergeOptions } from '../function-options.ts';
import { matchesPackage } from '../lambda/bundling.ts';
import { toImportOptions } from '../project.ts';
import type { LanekeeperProps } from '../props.ts';
import type { Deployment } from './deployment.ts';

/** @param config - the path of the user's config file */
export function warnOfMissingPackages(
  { scope, plan }: Deployment,
  { functions = {}, functionDefaults = {} }: LanekeeperProps,
  config: string,
): void {
  const allNodeModules = Object.values(functions).flatMap(
    (own) => own?.bundling?.nodeModules ?? [],
  );
  const workers = plan.workers.filter(({ runOn }) => runOn === 'lambda');
  // Besides the workers, only our function `schedules`, which submits recurring jobs, loads the user's code.
  const schedules = plan.builtIns.schedules
    ? [{ ...plan.builtIns.schedules, name: 'schedules' }]
    : [];
  for (const { name, entry } of [...workers, ...schedules]) {
    const options = mergeOptions(functionDefaults, functions[name] ?? {});
    const missing = allNodeModules.filter((each) => !hasPackage(options, each));
    if (missing.length === 0) continue;
    // Bundle the function with the missing packages marked as external, so that they show up among its imports.
    const imports = toImportOptions([options.bundling ?? {}, { externalModules: missing }]);
    const loaded = listImportsAtStart(config, entry, imports);
    for (const path of loaded.filter((each) => matchesPackage(each, missing))) {
      Annotations.of(scope).addWarningV2(
        'lanekeeper:missing-package',
        `the function "${name}" may fail to start, because it imports ${path}, which is installed only for another function. Add the package to functions.${name}.bundling.nodeModules. If "${name}" only shares a file with the code that needs the package, let that code load it with await import('${path}') instead`,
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

/** Bundles a function's entry file, and lists the chunks and external packages that it loads without `import()`. */
function listImportsAtStart(config: string, entry: string, options: ImportOptions): string[] {
  try {
    // With `splitting`, the code behind each `import()` gets a chunk of its own.
    const settings = { entryPoints: { entry }, outdir: '.', splitting: true, write: false };
    const { outputs } = createBundler(config, options)(settings);
    const loaded = new Set(['entry.js']);
    // This follows the imports transitively, because a loop over a set also visits the items that are added during it.
    for (const chunk of loaded)
      for (const { path, kind } of outputs[chunk]?.imports ?? [])
        if (kind !== 'dynamic-import') loaded.add(path);
    return [...loaded];
  } catch {
    // We skip the warning if our trial bundle fails, because the entry may need `esbuildArgs`, which only CDK passes to
    // esbuild. If the code really can't be bundled, CDK reports that itself.
    return [];
  }
}
