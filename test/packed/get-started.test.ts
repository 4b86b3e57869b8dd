import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { parseSteps, TempProject } from './temp-project.ts';

const page = readFileSync('docs/get-started.md', 'utf8');

/** The `sh` blocks are left out: they pack the package, or need an AWS account. */
const blocks = [...page.matchAll(/^```(?:console|ts\n\/\/ (\S+))\n([\s\S]*?)^```/gm)];

describe('the project that cdk init makes, with CommonJS, tsx and Jest', () => {
  const project = new TempProject();
  afterAll(() => project[Symbol.dispose]());

  beforeAll(() => project.prepareCdkInit(inject('tarball')));

  async function runSession(session: string): Promise<void> {
    for (const step of parseSteps(session)) await project.runStep(step);
  }

  it('gives the output that "Get started" shows, if a reader follows it word for word', async () => {
    for (const [, file, text = ''] of blocks) {
      if (file === undefined) await runSession(text);
      else if (file === 'functions/greet.ts') expect(project.readFile(file)).toBe(text);
      else project.writeFile(file, text);
    }

    expect(blocks.filter(([, file]) => file)).toHaveLength(page.split('```ts').length - 1);
    expect(project.readFile('cdk.out/ShopStack.template.json')).toContain('"sign-up"');
  });

  it('has bundles that start', async () => {
    expect(new Set(await project.startBundles())).toEqual(new Set(['function']));
  });

  it('tests a stack with Jest', async () => {
    project.writeFile(
      'test/stack.test.ts',
      `import { App } from 'aws-cdk-lib';
       import { Template } from 'aws-cdk-lib/assertions';
       import { ShopStack } from '../lib/shop-stack';
       it('has a FIFO queue', () => {
         const app = new App({ context: { 'aws:cdk:bundling-stacks': [] } });
         Template.fromStack(new ShopStack(app, 'Shop')).hasResourceProperties('AWS::SQS::Queue', { FifoQueue: true });
       });`,
    );

    expect(await project.shell('npx jest stack')).toMatch(/Tests: +1 passed/);
  });

  it('lets a bundled app submit its job to dev', async () => {
    await using dev = project.startDev();
    await project.shell(
      'npx esbuild functions/sign-up.ts --bundle --minify --platform=node --external:@aws-sdk/* --outfile=build/app.js',
    );
    await dev.waitForOutput(/^console /m);

    const code = `require('./build/app.js').handler({ customerId: 'c-1', name: 'Ada' })`;
    await project.run('node', '--env-file=.lanekeeper/dev.env', '-e', code);

    await dev.waitForOutput(/job greet "c-1" succeeded/);
    expect(project.readFile('build/app.js')).not.toContain('cursor/next');
  });

  it('opens its config in the console', async () => {
    expect(await project.fetchConsolePage()).toContain('<title>');
  });
});
