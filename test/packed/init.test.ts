import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { TempProject } from './temp-project.ts';

describe('the project that lanekeeper init writes, with ES modules and Vitest', () => {
  const project = new TempProject();
  afterAll(() => project[Symbol.dispose]());

  beforeAll(async () => {
    const tarball = inject('tarball');
    await project.installTools('--legacy-peer-deps', tarball, 'node@20.19.0');
    await project.run('lanekeeper', 'init', '--from', tarball);
    await project.install();
  });

  it('passes its own tests on the oldest Node', async () => {
    expect(await project.run('node', '--version')).toBe('v20.19.0\n');
    expect(await project.run('npm', 'test')).toMatch(/Tests .*2 passed/);
  });

  it('passes the type check, including the types of its dependencies', async () => {
    await project.run('npx', 'tsc', '--skipLibCheck', 'false');
  });

  it('synthesizes a stack whose bundles start', async () => {
    await project.run('npm', 'run', 'synth');

    expect(new Set(await project.startBundles())).toEqual(new Set(['function']));
  });

  it('deploys and runs a second job, given one file and its name in the config', async () => {
    project.writeFile(
      'functions/bill.ts',
      `import { defineJob } from 'lanekeeper';
       import * as z from 'zod';
       export const bill = defineJob({ name: 'bill', input: z.number(), run: async (job) => job.input * 2 });`,
    );
    const config = project.readFile('lanekeeper.config.ts').replace('[greet]', '[greet, bill]');
    project.writeFile(
      'lanekeeper.config.ts',
      `import { bill } from './functions/bill.ts';\n${config}`,
    );
    project.writeFile(
      'run.ts',
      `import { startLocal } from 'lanekeeper/local';
       import { bill } from './functions/bill.ts';
       import config from './lanekeeper.config.ts';
       await using local = await startLocal(config);
       await local.jobs.submit(bill, { key: 'a', input: 21 });
       await local.runUntilIdle();
       console.log('billed', local.events(bill)[0]?.data);`,
    );

    await project.run('npm', 'run', 'synth');

    expect(project.readFile('cdk.out/shop.template.json')).toContain('LanekeeperJobbillFunction');
    expect(new Set(await project.startBundles())).toEqual(new Set(['function']));
    expect(await project.run('npx', 'tsx', 'run.ts')).toContain('billed 42');
  });

  it('opens its config in the console', async () => {
    expect(await project.fetchConsolePage()).toContain('<title>');
  });
});
