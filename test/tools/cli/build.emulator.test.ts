import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { createManifest } from '../../../lib/plan/manifest.ts';
import { copySample } from '../../project/terraform/project.ts';
import { runCli, spawnCli } from '../../support/cli.ts';

/** Copies the sample. With `settings`, the config has only a queue with them. */
function createProject(settings?: string) {
  const cwd = copySample();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  if (settings !== undefined) {
    const imports = "import * as lk from 'lanekeeper'; import * as z from 'zod';";
    writeFileSync(
      join(cwd, 'orders.ts'),
      `${imports} export const orders = lk.defineQueue({ name: 'orders', schema: z.string(), async handle() {}, ${settings} });`,
    );
    writeFileSync(
      join(cwd, 'lanekeeper.config.ts'),
      "import { orders } from './orders.ts'; export default { queues: [orders] };",
    );
  }
  const folder = join(cwd, '.lanekeeper/build');
  const read = (path: string) => readFileSync(join(folder, path), 'utf8');
  return {
    cwd,
    folder,
    read,
    readManifest: (): ReturnType<typeof createManifest> => JSON.parse(read('manifest.json')),
  };
}

describe('lanekeeper build', () => {
  it('writes a folder for each function of the manifest, and removes those of earlier builds', async () => {
    const { cwd, folder, readManifest } = createProject();
    mkdirSync(join(folder, 'job-removed'), { recursive: true });

    const { code, stdout } = await runCli(['build'], { cwd });

    const ids = Object.keys(readManifest().functions);
    expect(code).toBe(0);
    expect(stdout).toBe(`Bundled ${ids.join(', ')}\nWrote .lanekeeper/build/manifest.json\n`);
    expect(readdirSync(folder).sort()).toEqual([...ids, 'manifest.json'].sort());
    for (const id of ids)
      expect(readdirSync(join(folder, id))).toEqual(['index.mjs', 'index.mjs.map']);
  });

  it('leaves a definition out of the bundles of those that do not use it', async () => {
    const { cwd, read } = createProject();

    await runCli(['build'], { cwd });

    expect(read('consumer-catalogue/index.mjs')).toContain('name:"catalogue"');
    expect(read('job-export/index.mjs')).not.toContain('name:"catalogue"');
  });

  it('gives a config without jobs no jobs table, topic, relay, timer or cleanup', async () => {
    const { cwd, readManifest } = createProject('');

    await runCli(['build'], { cwd });

    const { tables, topics, queues, functions, callers, commandLine } = readManifest();
    expect([tables, topics, queues, functions].map(Object.keys)).toEqual([
      ['messages'],
      [],
      ['queue-orders'],
      ['queue-orders'],
    ]);
    expect(callers).toEqual({ environment: {}, statements: [] });
    expect(commandLine.environment['LANEKEEPER_LOG_GROUPS']).toBe(
      `{"queue-orders":"/aws/lambda/\${functions.queue-orders.name}"}`,
    );
  });

  it('bundles a container, and describes it apart from the functions', async () => {
    const { cwd, read, readManifest } = createProject("runOn: 'container'");

    await runCli(['build'], { cwd });

    const { functions, containers, commandLine } = readManifest();
    expect(Object.keys(functions)).toEqual([]);
    expect(commandLine.environment['LANEKEEPER_LOG_GROUPS']).toBe('{}');
    expect(containers['queue-orders']?.environment['LANEKEEPER_QUEUE']).toBe(
      `\${queues.queue-orders.url}`,
    );
    expect(read('queue-orders/index.mjs')).toContain('process.env.LANEKEEPER_QUEUE');
  });

  it.each([
    ['refuses', 'only exports a handler', 'export const handler = () => {};'],
    [
      'accepts',
      'also starts a worker indirectly',
      "import './start.ts'; export const handler = () => {};",
    ],
    ['accepts', 'exports no handler', 'await import(process.env.MAIN);'],
  ])("%s a container's entry file that %s", async (outcome, _, entry) => {
    const { cwd } = createProject("runOn: 'container'");
    const files = {
      'entry.ts': entry,
      'start.ts': "import { startWorker } from 'lanekeeper/worker'; await startWorker({});",
      'lanekeeper.config.ts':
        "import { orders } from './orders.ts'; export default { queues: [orders], entries: { orders: 'entry.ts' } };",
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);

    const { code, stderr } = await runCli(['build'], { cwd });

    expect(code === 0).toBe(outcome === 'accepts');
    expect(stderr.includes('Call startWorker')).toBe(outcome === 'refuses');
  });

  it('loads the config with the variables of the shell', async () => {
    const { cwd, readManifest } = createProject('memorySize: Number(process.env.MEMORY)');

    await runCli(['build'], { cwd, env: { MEMORY: '1024' } });

    expect(readManifest().functions['queue-orders']?.memorySize).toBe(1024);
  });

  it("leaves no other stage's build to deploy if the config throws", async () => {
    const { cwd, folder } = createProject(
      'memorySize: z.coerce.number().parse(process.env.MEMORY)',
    );
    expect(await runCli(['build'], { cwd, env: { MEMORY: '1024' } })).toMatchObject({ code: 0 });

    const { code } = await runCli(['build'], { cwd });

    expect(code).not.toBe(0);
    expect(existsSync(folder)).toBe(false);
  });

  it('refuses a folder as --config, and keeps the build beside that folder', async () => {
    const { cwd, folder } = createProject();
    mkdirSync(folder, { recursive: true });
    const subfolder = join(cwd, 'functions');

    const { code, stderr } = await runCli(['build', '--config', '.'], { cwd: subfolder });

    expect(existsSync(folder)).toBe(true);
    expect([code, stderr]).toEqual([2, `config-missing: there is no file ${subfolder}\n`]);
  });

  it('leaves out the variables of .env, and prints their names', async () => {
    const { cwd, readManifest } = createProject(
      'memorySize: Number(process.env.MEMORY ?? 2048), timeout: lk.seconds(Number(process.env.TIMEOUT))',
    );
    writeFileSync(join(cwd, '.env'), 'MEMORY=128\nTIMEOUT=3\nPASSWORD=secret\n');

    const { stderr } = await spawnCli(['build'], { cwd, env: { TIMEOUT: '90' } }).result;

    expect(readManifest().functions['queue-orders']).toMatchObject({
      memorySize: 2048,
      timeoutSeconds: 90,
    });
    expect(stderr).toBe(
      'The build ignores these variables from .env: MEMORY, PASSWORD. If the config needs one, set it in your shell. Your own code can still load .env itself\n',
    );
  });

  it("prints each of esbuild's warnings once, such as that of a dropped import", async () => {
    const { cwd } = createProject();
    writeFileSync(join(cwd, 'package.json'), '{ "sideEffects": false }');
    writeFileSync(join(cwd, 'functions/setup.ts'), 'globalThis.isSetUp = true;');
    writeFileSync(join(cwd, 'functions/middleware.ts'), "import './setup.ts';", { flag: 'a' });

    const { code, stderr } = await runCli(['build'], { cwd });

    expect(code).toBe(0);
    expect(stderr.match(/WARNING.*/g)).toEqual([expect.stringContaining('functions/setup.ts')]);
  });

  it.each([
    ['timeout: lk.hours(1)', 'orders.ts'],
    [
      "uses: [lk.defineTable({ name: 'a.b', item: z.object({ id: z.string() }), partitionKey: 'id' })]",
      'a table with the invalid name "a.b"',
    ],
  ])('refuses %s, and writes no manifest', async (settings, message) => {
    const { cwd, folder } = createProject(settings);

    const { code, stderr } = await runCli(['build'], { cwd });

    expect(code).not.toBe(0);
    expect(stderr).toContain(message);
    expect(existsSync(join(folder, 'manifest.json'))).toBe(false);
  });
});
