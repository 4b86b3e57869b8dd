import { cpSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { commonPackages, newest, oldest, type Setup, setups } from './setups.ts';
import { TempProject } from './temp-project.ts';

describe.each(setups.map((setup) => [setup.name, setup] as const))(
  'a project with %s',
  (_, setup) => {
    const project = new TempProject();
    afterAll(() => project[Symbol.dispose]());

    beforeAll(async () => {
      for (const [name, content] of Object.entries(createFiles(setup)))
        project.writeFile(name, content);
      await setup.install(project);
    });

    it('runs a job in a test', async () => {
      expect(await project.shell(setup.testCommand)).toMatch(/Tests:? +1 passed/);
    });

    it.each(setup.modules)('passes the type check with module: %s', async (module) => {
      // The types of the CDK take seconds to load, so only the first check includes the stack.
      const config = module === setup.modules[0] ? 'tsconfig.json' : 'functions/tsconfig.json';

      await project.run('node_modules/.bin/tsc', '-p', config, '--noEmit', '--module', module);
    });

    it(`synthesizes bundles that start, with the options ${JSON.stringify(setup.bundling)}`, async () => {
      // CDK's validation takes seconds, and has tests of its own.
      await project.shell(`cd infra && CDK_VALIDATION=false ${setup.synthCommand}`);

      expect(new Set(await project.startBundles())).toEqual(new Set(['function']));
    });

    it('has a bundled handler that blocks a group behind a failure, and contains no job code', async () => {
      const file = (await project.shell('grep -l "out of stock" cdk.out/asset.*/index.*js')).trim();
      const Records = [
        createRecord('a', 'ada', 0),
        createRecord('b', 'ada', 1),
        createRecord('c', 'bob', 1),
      ];

      const output = await project.runAsLambda(
        `const { handler } = require('./${file}');
         handler(${JSON.stringify({ Records })}).then((response) => console.log(JSON.stringify(response)));`,
      );

      expect(output).toContain(
        '{"batchItemFailures":[{"itemIdentifier":"a"},{"itemIdentifier":"b"}]}',
      );
      expect(project.readFile(file)).not.toContain('steps-changed');
    });

    // This checks the declarations of the CDK too, which only the newest compiler does in seconds.
    if (setup === newest)
      it('passes the type check without skipLibCheck', async () => {
        const { exports } = JSON.parse(project.readFile('node_modules/lanekeeper/package.json'));
        const imports = Object.keys(exports)
          .filter((path) => path !== './package.json')
          .map((path) => `import 'lanekeeper${path.slice(1)}';`);
        project.writeFile('strict/main.mts', imports.join('\n'));
        project.writeFile('strict/tsconfig.json', {
          compilerOptions: {
            lib: ['es2023', 'esnext.disposable'],
            module: 'nodenext',
            types: ['node'],
          },
        });

        await project.run('node_modules/.bin/tsc', '-p', 'strict', '--noEmit');
      });

    if (setup === oldest)
      it('runs a job under dev, after a reload', async () => {
        await using dev = project.startDev();
        await dev.waitForOutput(/^console /m);
        project.writeFile(
          'functions/download.ts',
          `${project.readFile('functions/download.ts')}\n`,
        );
        await dev.waitForOutput(/ reloaded /);

        await project.shell(
          `npx --no-install lanekeeper jobs submit download a --input '"data:,hello"'`,
        );

        await dev.waitForOutput(/download +a succeeded/);
      });

    // A user's own function may run on Node.js 22, and ours run on Node.js 24 with Terraform and on LocalStack.
    if (setup === oldest)
      it.each(['22.16.0', '24.0.0'])(
        "runs a queue's handler and a job on Node.js %s",
        async (version) => {
          project.writeFile('../lambda-node/package.json', { allowScripts: { node: true } });
          await project.shell(`cd ../lambda-node && npm install node@${version}`);
          project.writeFile(
            'old-runtime.mjs',
            `import { defineJob, defineQueue } from 'lanekeeper';
          import { startLocal } from 'lanekeeper/local';
          import * as z from 'zod';
          const double = defineJob({ name: 'double', input: z.number(), run: (job) => job.step('double', () => job.input * 2) });
          const numbers = defineQueue({
            name: 'numbers',
            schema: z.number(),
            uses: [double],
            handle: async ({ body }, { jobs }) => void (await jobs.submit(double, { key: 'a', input: body })),
          });
          const local = await startLocal({ jobs: [double], queues: [numbers] });
          await local.queue(numbers).send(21, { group: 'a' });
          await local.runUntilIdle();
          console.log(process.version, (await local.jobs.get(double, 'a')).output);`,
          );

          expect(
            await project.shell('../lambda-node/node_modules/.bin/node old-runtime.mjs'),
          ).toContain(`v${version} 42`);
        },
      );

    // Old versions of the SDK and the CDK silently ignore fields that they don't know. Only their types reveal them.
    if (setup === oldest)
      it('has every API and field that the sources of lanekeeper use', async () => {
        const folders = ['lib/aws', 'lib/infra', 'lib/core/opentelemetry'];
        cpSync('lib', join(project.folder, 'sources/lib'), { recursive: true });
        project.writeFile('sources/package.json', { type: 'module' });
        // tsc ignores an entry of `include` that matches nothing, but reports a missing entry of `files`.
        project.writeFile('sources/tsconfig.json', {
          extends: resolve('tsconfig.json'),
          compilerOptions: { exactOptionalPropertyTypes: false },
          files: folders.map((folder) => `${folder}/index.ts`),
          include: folders,
        });

        await project.run(resolve('node_modules/.bin/tsc'), '-p', 'sources');
      });
  },
);

const createRecord = (messageId: string, group: string, stock: number) => ({
  messageId,
  body: JSON.stringify({ stock }),
  eventSourceARN: 'arn:aws:sqs:eu-west-1:123456789012:orders.fifo',
  attributes: { ApproximateReceiveCount: '1', MessageGroupId: group },
});

function createFiles({
  type,
  packages,
  modules,
  bundling,
}: Setup): Record<string, string | object> {
  const usesJest = 'jest' in packages;
  const extension = type === 'module' ? '.js' : '';
  return {
    'cdk.json': {},
    'package.json': {
      name: 'shop',
      type,
      dependencies: { ...commonPackages, ...packages, lanekeeper: `file:${inject('tarball')}` },
    },
    'tsconfig.json': {
      compilerOptions: {
        target: 'es2022',
        lib: ['es2022'],
        module: modules[0],
        types: usesJest ? ['node', 'jest'] : ['node'],
        strict: true,
        declaration: true,
        skipLibCheck: true,
      },
    },
    'functions/tsconfig.json': { extends: '../tsconfig.json' },
    'functions/orders.ts': `
      import { fifoHandler } from 'lanekeeper';
      import * as z from 'zod';
      const { EOL } = require('os');
      export const handler = fifoHandler({
        schema: z.object({ stock: z.number() }),
        async handle({ body }) {
          // @ts-expect-error: the type of the body follows from the schema
          body.price;
          if (body.stock === 0) throw new Error('out of stock' + EOL);
        },
      });`,
    // The CommonJS types of a package must fit its types as an ES module.
    'functions/required.cts':
      "import { minutes } from 'lanekeeper'; export const delay = minutes(1);",
    'functions/imported.mts': `
      import type { QueueContext } from 'lanekeeper';
      import { delay } from './required.cjs';
      export const wait = ({ retryLater }: QueueContext) => retryLater({ after: delay });`,
    'functions/download.ts': `
      import { defineJob } from 'lanekeeper';
      import * as z from 'zod';
      export const download = defineJob({
        name: 'download',
        input: z.string(),
        async run(job) {
          const { body } = await fetch(job.input);
          return job.complete({ file: await job.writeFile('a.txt', body!, { contentType: 'text/plain' }) });
        },
      });`,
    'lanekeeper.config.ts': `
      import { defineConfig } from 'lanekeeper';
      import { download } from './functions/download${extension}';
      export default defineConfig({ jobs: [download] });`,
    'test/download.test.ts': `
      ${usesJest ? '' : "import { expect, it } from 'vitest';"}
      import 'lanekeeper/aws';
      import 'lanekeeper/opentelemetry';
      import 'lanekeeper/worker';
      import 'lanekeeper/telemetry';
      import { startLocal } from 'lanekeeper/local';
      import { download } from '../functions/download${extension}';
      it('writes a response of unknown length', async () => {
        await using local = await startLocal({ jobs: [download] });
        await local.jobs.submit(download, { key: 'a', input: 'data:,hello' });
        await local.runUntilIdle();
        expect(local.events(download)).toMatchObject([{ file: { size: 5 } }]);
      });`,
    'infra/app.ts': `
      import { App, Stack } from 'aws-cdk-lib';
      import { Lanekeeper, QueueFunction } from 'lanekeeper/infra';
      const app = new App({ outdir: '../cdk.out' });
      const stack = new Stack(app, 'Shop');
      const bundling: object = ${JSON.stringify(bundling)};
      new Lanekeeper(stack, 'Jobs', { alarmTopic: false, config: '../lanekeeper.config.ts', functionDefaults: { bundling } });
      new QueueFunction(stack, 'Orders', { alarmTopic: false, bundling, entry: '../functions/orders.ts' });
      app.synth();`,
  };
}
