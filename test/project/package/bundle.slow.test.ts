import { resolve, sep } from 'node:path';
import { type BuildOptions, build as esbuild } from 'esbuild';
import { build, type Plugin, type Rolldown } from 'vite';
import { describe, expect, it } from 'vitest';

/** A function as it is deployed: one file without the AWS SDK, which Lambda provides. */
interface Bundle {
  /** The folders of `lib/` from which it has files, such as `core` and `core/failures`. */
  readonly folders: readonly string[];
  /** The names of its files from `lib/jobs/row`. */
  readonly rowFiles: readonly string[];
  readonly packages: readonly string[];
  /** The modules that it imports at run time. */
  readonly imports: readonly string[];
}

const createEntryPlugin = (code: string): Plugin => ({
  name: 'entry',
  resolveId: (id) => (id === 'entry' ? '\0entry' : undefined),
  load: (id) => (id === '\0entry' ? code : undefined),
});

async function createBundle(code: string): Promise<Bundle> {
  const results = await build({
    configFile: false,
    logLevel: 'warn',
    plugins: [createEntryPlugin(code)],
    ssr: { noExternal: true, resolve: { conditions: ['lanekeeper-source', 'module', 'node'] } },
    build: {
      ssr: true,
      write: false,
      target: 'node24',
      rolldownOptions: { input: 'entry', external: /^@(aws-sdk|smithy)\// },
    },
  });
  const outputs = [results].flat().flatMap((result) => ('output' in result ? result.output : []));
  const chunks = outputs.filter(
    (output): output is Rolldown.OutputChunk => output.type === 'chunk',
  );
  const modules = chunks.flatMap(({ moduleIds }) => moduleIds).map((id) => id.replaceAll(sep, '/'));
  const findInPaths = (pattern: RegExp) =>
    [...new Set(modules.flatMap((id) => pattern.exec(id)?.[1] ?? []))].sort();
  return {
    folders: findInPaths(/\/lib\/([a-z/-]+)\/[^/]+\.ts$/),
    rowFiles: findInPaths(/\/lib\/jobs\/row\/([^/]+)\.ts$/),
    packages: findInPaths(/.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//),
    imports: [...new Set(chunks.flatMap(({ imports }) => imports))].sort(),
  };
}

/** The sample's functions also contain a schema, parsers, middy, Powertools and OpenTelemetry. */
const exportSampleFile = (name: string, exported: string): string =>
  `export { ${exported} } from ${JSON.stringify(resolve(`functions/${name}.ts`))};`;

const listLayers = (folders: readonly string[]) => [
  ...new Set(folders.map((folder) => folder.split('/')[0])),
];

/** Neither the ports nor the commits to DynamoDB are among them. */
const foldersOfCore = [
  'core',
  'core/failures',
  'core/invocation',
  'core/resources',
  'core/stored',
  'core/telemetry',
  'core/values',
];

const exportFifoHandler = "export { fifoHandler } from 'lanekeeper';";
const exportBackoff = "export { exponentialBackoff } from 'lanekeeper/aws';";
const exportJobHandler =
  "export { defineJob } from 'lanekeeper'; export { createHandler } from 'lanekeeper/aws';";

const asCdkBuilds = {
  bundle: true,
  minify: true,
  keepNames: true,
  format: 'esm',
  platform: 'node',
  conditions: ['lanekeeper-source', 'module'],
  write: false,
  metafile: true,
} satisfies BuildOptions;

describe('the bundle', () => {
  it('of a fifoHandler contains nothing of jobs, tables or the AWS SDK, and no package', async () => {
    const { folders, packages, imports } = await createBundle(exportFifoHandler);

    expect(folders).toEqual(['batch', ...foldersOfCore]);
    expect(packages).toEqual([]);
    expect(imports).toEqual([]);
  });

  it('of a fifoHandler with a backoff loads no package before the first failure', async () => {
    const { folders, packages, imports } = await createBundle(exportFifoHandler + exportBackoff);

    expect(folders).toEqual(['aws', 'aws/sqs', 'batch', ...foldersOfCore]);
    expect(packages).toEqual([]);
    expect(imports).toEqual([]);
  });

  // The limits leave a little room for more words in errors. The lists above catch code that doesn't belong.
  it.each([
    ['without a backoff', 56, exportFifoHandler, []],
    [
      'with a backoff',
      60,
      exportFifoHandler + exportBackoff,
      ['dynamic-import @aws-sdk/client-sqs'],
    ],
  ])(
    'of a fifoHandler %s is at most %d kB as CDK builds it',
    async (_, kilobytes, code, expected) => {
      const { metafile } = await esbuild({
        ...asCdkBuilds,
        stdin: { contents: code, resolveDir: process.cwd() },
        external: ['@aws-sdk/*'],
      });
      const [output] = Object.values(metafile.outputs);
      const imports = output?.imports.map(({ kind, path }) => `${kind} ${path}`);

      expect(output?.bytes).toBeLessThanOrEqual(kilobytes * 1_000);
      expect([...new Set(imports)]).toEqual(expected);
      expect(Object.keys(output?.inputs ?? {}).join()).not.toMatch(
        /jobs|tables|queues\/|node_modules/,
      );
    },
  );

  it('of a job on AWS is at most 307 kB, and has neither the built-in job for tenants nor the code for schedules', async () => {
    const { metafile } = await esbuild({
      ...asCdkBuilds,
      stdin: { contents: exportJobHandler, resolveDir: process.cwd() },
      external: ['@aws-sdk/*', '@smithy/*'],
    });
    const [output] = Object.values(metafile.outputs);

    expect(output?.bytes).toBeLessThanOrEqual(307_000);
    expect(Object.keys(output?.inputs ?? {}).join()).not.toMatch(
      /jobs\/(tenants|schedules)\/|croner/,
    );
  });

  it('of a caller builds although the optional SDK clients are not installed', async () => {
    const building = esbuild({
      stdin: {
        contents:
          "export { createJobs } from 'lanekeeper'; export { onAws } from 'lanekeeper/aws';",
        resolveDir: process.cwd(),
      },
      bundle: true,
      platform: 'node',
      conditions: ['lanekeeper-source', 'module'],
      external: ['client-dynamodb', 'client-s3', 'client-sqs', 's3-request-presigner'].map(
        (name) => `@aws-sdk/${name}`,
      ),
      alias: {
        '@aws-sdk/client-sns': 'not-installed',
        '@aws-sdk/client-eventbridge': 'not-installed',
      },
      write: false,
    });

    await expect(building).resolves.toMatchObject({ errors: [], warnings: [] });
  });

  it('of a stream handler contains no code that needs a backend', async () => {
    const { folders, packages, imports } = await createBundle(
      "export { streamHandler } from 'lanekeeper';",
    );

    expect(folders).toEqual(['batch', 'batch/streams', ...foldersOfCore]);
    expect(packages).toEqual(['canonicalize']);
    // Aggregated records have an MD5 checksum.
    expect(imports).toEqual(['node:crypto']);
  });

  it('of a job handler contains no package except canonicalize', async () => {
    const { folders, packages, imports } = await createBundle(
      "export { defineJob } from 'lanekeeper';",
    );

    expect(listLayers(folders)).not.toContain('local');
    expect(packages).toEqual(['canonicalize']);
    expect(imports).toEqual(['node:async_hooks', 'node:crypto', 'node:stream', 'node:util']);
  });

  it('of a job handler on AWS imports the SDK at run time', async () => {
    const { folders, packages, imports } = await createBundle(exportJobHandler);

    expect(listLayers(folders)).not.toContain('local');
    expect(packages).toEqual(['canonicalize', 'ulid']);
    expect(imports).toContain('@aws-sdk/client-dynamodb');
  });

  it.each([
    [
      'defineQueue',
      [
        'queues/consumers',
        'jobs',
        'jobs/engine',
        'jobs/semaphores',
        'jobs/attempt',
        'jobs/outbox',
        'jobs/handler',
      ],
    ],
    ['defineJob', ['queues/consumers']],
  ])('of %s and createHandler contains nothing of %j', async (name, foreignFolders) => {
    const { folders } = await createBundle(
      `export { ${name} } from 'lanekeeper'; export { createHandler } from 'lanekeeper/aws';`,
    );

    expect(folders).toContain('queues');
    expect(folders.filter((folder) => foreignFolders.includes(folder))).toEqual([]);
  });

  it('of a queue recognizes the rows of waiting jobs, but has no other code for the row of a job', async () => {
    const { rowFiles } = await createBundle(
      "export { defineQueue } from 'lanekeeper'; export { createHandler } from 'lanekeeper/aws';",
    );

    expect(rowFiles).toEqual(['waiter-rows']);
  });

  it.each([
    ['middleware', 'default'],
    ['export/api', 'handler'],
  ])("of the sample's %s has its middleware, and nothing of lib/local", async (name, exported) => {
    const { folders, packages } = await createBundle(exportSampleFile(name, exported));

    expect(listLayers(folders)).not.toContain('local');
    expect(packages).toEqual(
      expect.arrayContaining(['@aws-lambda-powertools/logger', '@middy/core']),
    );
  });

  it.each([
    ['telemetry', [], ['node:async_hooks']],
    ['opentelemetry', ['@opentelemetry/api'], []],
  ])('of lanekeeper/%s contains only the packages %j', async (subpath, packages, imports) => {
    const bundle = await createBundle(`export * from 'lanekeeper/${subpath}';`);

    expect(bundle.packages).toEqual(packages);
    expect(bundle.imports).toEqual(imports);
    expect(listLayers(bundle.folders)).toEqual(['core']);
    expect(bundle.folders.join()).not.toMatch(/invocation|ports/);
  });

  it('of startLocal contains lib/local, which shows that the other tests would detect it', async () => {
    const { folders, packages, imports } = await createBundle(
      "export { startLocal } from 'lanekeeper/local';",
    );

    expect(listLayers(folders)).toContain('local');
    expect(packages).toEqual(['canonicalize', 'croner', 'pure-rand', 'ulid']);
    expect(imports.filter((name) => !name.startsWith('node:'))).toEqual([]);
  });
});
