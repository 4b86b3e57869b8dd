import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { App, aws_lambda as lambda, aws_lambda_nodejs as nodejs, Stack } from 'aws-cdk-lib';
import { beforeAll, describe, expect, it } from 'vitest';
import { createFunction } from '../../../lib/infra/lambda/node-function.ts';
import { getBuiltInEntry } from '../../../lib/plan/own-files.ts';
import { createLanekeeper, createStack, entry, toTemplate } from '../stacks.ts';

/** New CDK projects set this flag, which excludes `@smithy/*` from bundles. */
const flags = { '@aws-cdk/aws-lambda-nodejs:sdkV3ExcludeSmithyPackages': true };

const esbuildArgs = { '--conditions': 'lanekeeper-source,module' };

/** Bundles a function, and returns the path of its code. */
function bundle(entry: string, bundling: nodejs.BundlingOptions): string {
  const app = new App({ context: flags });
  const stack = new Stack(app, 'Test');
  createFunction(stack, { entry, bundling });
  toTemplate(stack);
  const files = readdirSync(app.outdir, { recursive: true, encoding: 'utf8' });
  return join(app.outdir, files.find((name) => /index\.m?js$/.test(name)) ?? '');
}

/** Lists the packages that a bundle still imports, apart from Node's own modules. */
function listExternalImports(file: string): readonly string[] {
  const code = readFileSync(file, 'utf8');
  const names = [...code.matchAll(/\b(?:from|import)["']([\w@/:.-]+)["']/g)].map(
    ([, name]) => name,
  );
  return names.filter((name) => name !== undefined).filter((name) => !name.startsWith('node:'));
}

describe('a small worker, as CDK deploys it', () => {
  let file: string;
  beforeAll(() => {
    file = bundle('bench/cold/worker.ts', { esbuildArgs });
  });

  it('consists of its code and a source map without the sources', () => {
    expect(readdirSync(dirname(file))).toEqual(['index.mjs', 'index.mjs.map']);
    expect(JSON.parse(readFileSync(`${file}.map`, 'utf8'))).not.toHaveProperty('sourcesContent');
  });

  /** Starts the worker without a message. It prints each package that it imports, and finds it in this repository. */
  function start(env: Record<string, string>) {
    const program = `
      import { registerHooks } from 'node:module';
      registerHooks({
        resolve(name, context, next) {
          if (!context.parentURL?.endsWith('index.mjs') || name.startsWith('node:')) return next(name, context);
          console.log(name);
          return next(name, { ...context, parentURL: import.meta.url });
        },
      });
      await import(${JSON.stringify(file)});`;
    const flags = ['--enable-source-maps', '--input-type=module', '--eval', program];
    return spawnSync(process.execPath, flags, { env, encoding: 'utf8' });
  }

  it('loads only the SDK for DynamoDB before its first message', () => {
    const env = {
      LANEKEEPER_TABLES: '{"jobs":"jobs","messages":"messages"}',
      LANEKEEPER_BUCKET: 'results',
      LANEKEEPER_TARGETS: '{"dead-letters":"https://example.com/dead.fifo"}',
    };

    expect(start(env)).toMatchObject({
      status: 0,
      stderr: '',
      stdout: '@aws-sdk/client-dynamodb\n',
    });
  });

  it('names the original files and lines in a stack trace', () => {
    expect(start({}).stderr).toMatch(/at .*bench\/cold\/worker\.ts:4:/);
  });
});

describe('a function’s bundle', () => {
  it('imports only the AWS SDK, which Lambda provides, even with the flags of a new CDK project', () => {
    const imported = listExternalImports(bundle(getBuiltInEntry('relay'), { esbuildArgs }));

    expect(imported).toContain('@aws-sdk/client-dynamodb');
    expect(imported.filter((name) => !name.startsWith('@aws-sdk/'))).toEqual([]);
  });

  it('keeps the names of classes', () => {
    const file = bundle('test/infra/uses-class-names.ts', {});

    expect(execFileSync(process.execPath, [file], { encoding: 'utf8' })).toBe('Invoice OutOfStock');
  });

  it('contains the AWS SDK on request', () => {
    const file = bundle(getBuiltInEntry('relay'), {
      esbuildArgs,
      bundleAwsSDK: true,
      sourceMap: false,
    });

    expect(listExternalImports(file).filter((name) => name.startsWith('@aws-sdk/'))).toEqual([]);
  });

  it.each<[string, nodejs.BundlingOptions, string]>([
    ['without minifying', { minify: false }, ''],
    ['as CommonJS', { format: nodejs.OutputFormat.CJS }, ''],
    ['with a banner', { banner: "console.log('banner');" }, 'banner\n'],
    [
      'with a banner that defines require',
      {
        banner:
          "import{createRequire}from'node:module';const require=createRequire(import.meta.url);",
      },
      '',
    ],
  ])('starts %s, if its code uses require and createRequire', (_, bundling, prefix) => {
    const file = bundle('test/infra/uses-require.ts', bundling);

    expect(execFileSync(process.execPath, [file], { encoding: 'utf8' })).toBe(
      `${prefix}function /`,
    );
  });

  it('starts if its code uses __dirname and __filename', () => {
    const file = bundle('test/infra/uses-require.ts', {
      footer: 'console.log(__filename.replace(__dirname,""))',
    });

    expect(execFileSync(process.execPath, [file], { encoding: 'utf8' })).toBe(
      'function //index.mjs\n',
    );
  });

  it.each<[nodejs.BundlingOptions, string]>([
    [{ externalModules: ['@aws-sdk/*', '@smithy/*'] }, 'needs @smithy/node-http-handler'],
    [{ externalModules: ['lanekeeper'] }, 'needs lanekeeper'],
    [{ esbuildArgs: { '--packages': 'external' } }, 'needs lanekeeper'],
    [{ esbuildArgs: { '--format': 'cjs' } }, 'Use bundling.format'],
    [{ esbuildArgs: { '--banner:js': '' } }, 'Use bundling.banner'],
  ])('is refused with %j, because it would not start', (bundling, message) => {
    expect(() => createFunction(createStack(), { entry, bundling })).toThrow(message);
  });

  it('may leave out optional packages, and those that a layer can provide', () => {
    const stack = createStack();
    const layers = [
      lambda.LayerVersion.fromLayerVersionArn(
        stack,
        'Layer',
        'arn:aws:lambda:eu-west-1:123456789012:layer:all:1',
      ),
    ];

    expect(() =>
      createFunction(createStack(), {
        entry,
        bundling: { externalModules: ['pg-native', 'lane'] },
      }),
    ).not.toThrow();
    expect(() =>
      createFunction(stack, { entry, layers, bundling: { externalModules: ['*'] } }),
    ).not.toThrow();
  });

  it('has the options of the construct that the function does not set itself', () => {
    const lanekeeper = createLanekeeper({
      monitoring: false,
      functionDefaults: { bundling: { sourceMap: false } },
      functions: {
        copy: { bundling: { minify: false } },
        audit: { bundling: { minify: false } },
        relay: { bundling: { minify: false } },
        cleanup: { bundling: { sourceMap: true } },
      },
    });

    const withSourceMaps = toTemplate(Stack.of(lanekeeper)).findResources('AWS::Lambda::Function', {
      Properties: { Environment: { Variables: { NODE_OPTIONS: '--enable-source-maps' } } },
    });

    expect(Object.keys(withSourceMaps)).toEqual([expect.stringContaining('Cleanup')]);
  });
});
