/*
 * The options with which CDK's `NodejsFunction` bundles each of our Lambda functions with esbuild. This file fills in
 * our defaults, and refuses options with which a function would deploy but then fail to start.
 */

import { Annotations, type aws_lambda as lambda, aws_lambda_nodejs as nodejs } from 'aws-cdk-lib';
import { assertRules, type Rule } from '../../core/resources/queue-limits.ts';
import { defineCommonJsGlobals } from '../../plan/bundler.ts';
import type { FunctionOptions } from '../function-options.ts';

/**
 * Returns the user's bundling options with our defaults filled in. `owner` names the function in errors.
 * @throws Failure `settings-conflict` for options with which the function wouldn't start
 */
export function resolveBundling(
  { bundling = {}, layers = [] }: FunctionOptions,
  owner: string,
): nodejs.BundlingOptions {
  const rules = listArgumentRules(bundling);
  // We can't see what a layer contains, so a function with layers may leave any package out of its bundle.
  if (layers.length === 0) rules.push(...listExternalRules(bundling));
  assertRules(rules, owner);
  const { format = nodejs.OutputFormat.ESM, banner = '' } = bundling;
  return {
    minify: true,
    // Code may rely on the name of a class. TypeORM, for example, derives a table's name from it.
    keepNames: true,
    sourceMap: true,
    // Stack traces need only files and lines. The sources would be over half of a worker's zip file.
    sourcesContent: false,
    // On LocalStack, the function runs on Node.js 24.
    target: 'node24',
    mainFields: ['module', 'main'],
    // Lambda provides the AWS SDK, so we leave it out. In new projects, CDK's default also leaves out `@smithy/*`, but
    // functions can't find those packages in Lambda:
    // https://github.com/aws/aws-cdk/issues/33099
    externalModules: bundling.bundleAwsSDK ? [] : ['@aws-sdk/*'],
    ...bundling,
    format,
    // Bundled CommonJS packages use globals such as `require`, which an ES module doesn't have, so the banner defines
    // them.
    ...(format === nodejs.OutputFormat.ESM && { banner: defineCommonJsGlobals + banner }),
  };
}

/** The esbuild arguments that users must not set, because they would override ours, each with advice for the error. */
const reservedArguments: Readonly<Record<string, string>> = {
  '--format': 'Use bundling.format',
  '--banner:js': 'Use bundling.banner',
  '--outfile': 'Remove it',
  '--platform': 'Remove it',
};

function listArgumentRules({ esbuildArgs = {} }: nodejs.BundlingOptions): Rule[] {
  return Object.entries(reservedArguments).map(([name, advice]) => ({
    holds: !(name in esbuildArgs),
    message: `bundling.esbuildArgs has ${name}, which can keep the function from starting. ${advice}`,
  }));
}

/**
 * Requires that the two packages that a function normally needs are deployed with it, either in the bundle or through
 * `nodeModules`, which CDK installs beside the bundle. We don't check any other package that the user leaves out,
 * because code often imports a package only if it exists.
 */
function listExternalRules({
  externalModules = [],
  nodeModules = [],
  esbuildArgs = {},
}: nodejs.BundlingOptions): Rule[] {
  // When npm installs lanekeeper, it also installs `@smithy/node-http-handler`, which is a required peer dependency.
  if (nodeModules.includes('lanekeeper')) return [];
  const needed = ['lanekeeper', '@smithy/node-http-handler'].filter(
    (name) => !nodeModules.includes(name),
  );
  const externalPatterns = esbuildArgs['--packages'] === 'external' ? ['*'] : externalModules;
  return needed.map((name) => ({
    holds: !matchesPackage(name, externalPatterns),
    message: `bundling leaves out ${externalPatterns.join(', ')}, but the function needs ${name}, which Lambda doesn't provide. Bundle it, list it in bundling.nodeModules, or add a layer that has it`,
  }));
}

/** Whether the path of an import leads into one of these packages. A pattern may end in `*`. */
export function matchesPackage(path: string, patterns: readonly string[]): boolean {
  return patterns.some((pattern) =>
    `${path}/`.startsWith(pattern.endsWith('*') ? pattern.slice(0, -1) : `${pattern}/`),
  );
}

/**
 * Warns if the synthesis runs on another platform than the function. CDK installs `nodeModules` on the local machine,
 * so a package with native code, such as sharp, would get the wrong binaries.
 */
export function warnOfNativePackages(
  handler: lambda.Function,
  { nodeModules = [], forceDockerBundling }: nodejs.BundlingOptions,
): void {
  const machine = `${process.platform}-${process.arch}`;
  const target = `linux-${handler.architecture.name.replace('x86_64', 'x64')}`;
  if (nodeModules.length === 0 || forceDockerBundling || machine === target) return;
  Annotations.of(handler).addWarningV2(
    'lanekeeper:native-packages',
    `the packages in bundling.nodeModules (${nodeModules.join(', ')}) are installed for ${machine}, but the function runs on ${target}, where their native code can't load. If they contain native code, set bundling.forceDockerBundling, or deploy from ${target}`,
  );
}
