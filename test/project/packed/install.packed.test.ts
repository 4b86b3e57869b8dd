import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'vite';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { readmeExample } from '../docs/readme.ts';
import { TempProject } from './temp-project.ts';

const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as {
  readonly exports: Readonly<Record<string, unknown>>;
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly dependencies: Readonly<Record<string, string>>;
};
const valibot = `valibot@${manifest.dependencies['valibot']}`;
const zod = `zod@${manifest.devDependencies['zod']}`;

describe('the package in an empty project', () => {
  const project = new TempProject();
  afterAll(() => project[Symbol.dispose]());

  beforeAll(async () => {
    project.writeFile('package.json', '{ "type": "module" }');
    await project.install('--omit=peer', inject('tarball'), valibot, zod);
  });

  it('handles a plain queue without the AWS SDK', async () => {
    project.writeFile(
      'main.ts',
      `import { fifoHandler } from 'lanekeeper';
       import * as v from 'valibot';
       const handler = fifoHandler({ schema: v.object({ id: v.string() }), handle: async () => {} });
       const Records = [{ messageId: 'a', body: '{"id":"1"}', eventSourceARN: 'arn:aws:sqs:eu-west-1:1:orders',
         attributes: { ApproximateReceiveCount: '1' } }];
       console.log(JSON.stringify(await handler({ Records } as never, {} as never)));`,
    );

    expect(existsSync(join(project.folder, 'node_modules/@aws-sdk'))).toBe(false);
    expect(JSON.parse(await project.run('node', 'main.ts'))).toEqual({ batchItemFailures: [] });
    expect(readdirSync(join(project.folder, 'node_modules/@types'))).toEqual(['aws-lambda']);
  });

  it("runs the README's example", async () => {
    project.writeFile('main.ts', readmeExample.code);

    expect(readmeExample.output).toContain('result');
    expect(await project.run('node', 'main.ts')).toBe(readmeExample.output);
  });

  it('gives require and import the same exports', async () => {
    project.writeFile(
      'main.cjs',
      `const required = require('lanekeeper');
       import('lanekeeper').then((imported) =>
         console.log(required.fifoHandler === imported.fifoHandler, typeof required.fifoHandler));`,
    );

    expect(await project.run('node', 'main.cjs')).toBe('true function\n');
  });

  it('recognizes the values of another copy of itself, in a test of node:test', async () => {
    project.writeFile(
      'copies.test.cjs',
      `const assert = require('node:assert');
       const own = require('lanekeeper');
       const other = require('./node_modules/lanekeeper/dist/cjs/index.js');
       require('node:test')('two copies', async () => {
         assert(own.defineJob !== other.defineJob);
         assert(own.isFailure(other.permanent('a', 'b')));
         assert(new other.LongDecimal('0.1') instanceof own.LongDecimal);
         const job = other.defineJob({ name: 'a', input: require('valibot').string(), run: async (job) => job.complete({ output: 1 }) });
         await using local = await require('lanekeeper/local').startLocal({ jobs: [job] });
         await local.jobs.submit(job, { key: 'a', input: '' });
         await local.runUntilIdle();
         assert.equal(local.events(job)[0].type, 'a.succeeded');
       });`,
    );

    expect(await project.run('node', '--test', 'copies.test.cjs')).toContain('pass 1');
  });

  it('loads in a project that uses the export condition "source"', async () => {
    await project.run('node', '--conditions=source', '-e', "require('lanekeeper')");
  });

  it('has its hints for webpack and Turbopack where they look for them', () => {
    const read = (name: string) => project.readFile(`node_modules/lanekeeper/dist/aws/${name}`);
    const optionalImport = /try \{\n.*await import\(\s*\/\* turbopackOptional: true \*\/ '/g;

    expect(read('targets/optional-sdks.js').match(optionalImport)).toHaveLength(2);
    expect(read('on-dev.js')).toMatch(/import\(\s*\/\* webpackIgnore: true \*\//);
  });

  describe('with the peers that npm installs by itself', () => {
    beforeAll(async () => {
      await project.run('npm', 'install');
    });

    it('loads every entry point that needs no optional peer dependency, and runs the command line', async () => {
      const code = Object.keys(manifest.exports)
        .filter((path) => !/infra|opentelemetry|json/.test(path))
        .map((path) => `require('lanekeeper${path.slice(1)}');`);

      await project.run('node', '-e', code.join(''));

      expect(await project.run('npx', 'lanekeeper')).toMatch(/^ +doctor +Check/m);
    });

    it.each([
      ['a module that throws, as Vite does', []],
      [
        'an empty module, as Next.js does',
        [
          {
            find: /^@aws-sdk\/client-(sns|eventbridge)$/,
            replacement: join(project.folder, 'empty.cjs'),
          },
        ],
      ],
    ])('names a missing client that a bundler has replaced with %s', async (_, alias) => {
      project.writeFile('empty.cjs', 'module.exports = {};');
      project.writeFile(
        'send.js',
        `import { onAws } from 'lanekeeper/aws';
         for (const events of ['arn:aws:sns:eu-west-1:123456789012:a', 'arn:aws:events:eu-west-1:123456789012:event-bus/a'])
           onAws({ targets: { events } }).sender.send('events', [{ id: 'a', groupId: 'a', body: '{}', attributes: {} }])
             .catch((error) => console.log(error.message));`,
      );
      await build({
        root: project.folder,
        logLevel: 'error',
        resolve: { alias },
        ssr: { noExternal: true },
        build: { ssr: 'send.js' },
      });

      const output = await project.run('node', 'dist/send.js');

      expect(output).toContain('npm install @aws-sdk/client-sns');
      expect(output).toContain('npm install @aws-sdk/client-eventbridge');
    });

    it('names all clients that a command lacks in one install line', async () => {
      await expect(
        project.shell(
          'npx --no-install lanekeeper doctor --stack shop --endpoint http://127.0.0.1:1',
        ),
      ).rejects.toThrow(
        /npm install \S+cloudformation \S+cloudwatch \S+eventbridge \S+lambda \S+sns/,
      );
    });

    it('names all packages that dev lacks for an emulator', async () => {
      project.writeFile('lanekeeper.config.ts', '');

      await expect(
        project.shell('npx --no-install lanekeeper dev --endpoint http://127.0.0.1:1'),
      ).rejects.toThrow(
        'npm install --save-dev @aws-sdk/client-dynamodb-streams @aws-sdk/client-sns',
      );
    });
  });
});
