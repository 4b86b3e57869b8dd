import { chromium } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from 'vitest';
import { findOrInstallChromium } from '../../scripts/console/chromium.ts';
import { TempProject } from './temp-project.ts';

const app = `
  import { createJobs, declareJob } from 'lanekeeper';
  import { onAws } from 'lanekeeper/aws';
  import * as z from 'zod';
  const greet = declareJob({ name: 'greet', input: z.any(), group: ({ customerId }) => customerId });
  await createJobs(onAws()).submit(greet, { key: process.argv[2], input: { customerId: 'c-1', name: 'Ada' } });`;

const waitingGreet = `
  import { days, defineJob } from 'lanekeeper';
  import * as z from 'zod';
  export const greet = defineJob({
    name: 'greet',
    input: z.any(),
    group: ({ customerId }) => customerId,
    notifications: { go: z.boolean() },
    async run(job) {
      const saved = await job.step('note', async () => 'VERSION');
      await job.waitFor('go', { timeout: days(1) });
      console.log('step of the ' + saved + ' code, end of the VERSION code');
    },
  });`;

describe('the project that lanekeeper init writes, with ES modules and Vitest', () => {
  const project = new TempProject();
  afterAll(() => project[Symbol.dispose]());

  let setUpTime = 0;

  beforeAll(async () => {
    const tarball = inject('tarball');
    await project.installTools('--legacy-peer-deps', tarball, 'node@20.19.0');
    const start = performance.now();
    await project.run('lanekeeper', 'init', '--from', tarball);
    await project.install();
    setUpTime = performance.now() - start;
  });

  it('runs a job from a second process under dev, and keeps a waiting job through a save', async () => {
    await using browser = await chromium.launch({ executablePath: findOrInstallChromium() });
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    const original = project.readFile('functions/greet.ts');
    onTestFinished(() => project.writeFile('functions/greet.ts', original));
    const saveWaitingJob = (version: string) =>
      project.writeFile('functions/greet.ts', waitingGreet.replaceAll('VERSION', version));
    project.writeFile('app.mjs', app);
    const runApp = (key: string) =>
      project.run('node', '--env-file=.lanekeeper/dev.env', 'app.mjs', key);

    const start = performance.now();
    await using dev = project.startDev();
    const [, url] = await dev.waitForOutput(/^console +(\S+)\n/m);
    await page.goto(`${url}jobs`);
    await runApp('first-order');
    await page.getByRole('row', { name: /first-order.*succeeded/i }).waitFor();
    const seconds = (setUpTime + performance.now() - start) / 1_000;
    process.stdout.write(
      `init, install, dev and a job in the browser took ${Math.round(seconds)} s\n`,
    );

    saveWaitingJob('old');
    await dev.waitForOutput(/^reloaded/m);
    await runApp('second-order');
    await dev.waitForOutput(/"second-order" waits/);
    saveWaitingJob('new');
    await dev.waitForOutput(/^reloaded[\s\S]*^reloaded/m);
    await project.shell(
      'npx lanekeeper jobs notify greet second-order --name go --id 1 --data true',
    );

    const [line] = await dev.waitForOutput(/^step of .*\n/m);
    expect(line).toBe('step of the old code, end of the new code\n');
  });

  it('passes its own tests on the oldest Node', async () => {
    expect(await project.run('node', '--version')).toBe('v20.19.0\n');
    expect(await project.run('npm', 'test')).toMatch(/Tests .*2 passed/);
  });

  it('passes the type check, including the types of its dependencies', async () => {
    await project.run('npx', 'tsc', '--skipLibCheck', 'false');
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
