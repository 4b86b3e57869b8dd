import { once } from 'node:events';
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { describe, expect, it } from 'vitest';
import { saveServer, saveVariables } from '../../../lib/tools/cli/project/dev-files.ts';
import { runCli, spawnCli, splitLines } from '../../support/cli.ts';
import {
  configWithIdleQueues,
  configWithJobs,
  createFolder,
  isAlive,
  waitUntil,
  writeConfig,
} from './project.ts';

const spawnDev = (cwd: string) => spawnCli(['dev', '--workers', '1'], { cwd });

const consoleLine = /^console +(\S+)\n/m;

const readVariables = (cwd: string) =>
  parseEnv(readFileSync(join(cwd, '.lanekeeper/dev.env'), 'utf8'));

describe('lanekeeper dev', () => {
  it('waits for a broken config to be mended, and serves the other commands and a console that shows load errors', async () => {
    const cwd = createFolder(`throw new Error('not yet');`);
    await using cli = spawnDev(cwd);
    await cli.waitForOutput(/dev waits for you to save a fix\n +Error: not yet/);
    writeConfig(cwd, configWithJobs('greet'));
    const [, url] = await cli.waitForOutput(consoleLine);

    const submitted = await runCli(['jobs', 'submit', 'greet', 'ada'], { cwd });
    await cli.waitForOutput(/greet +ada succeeded/);
    const shown = await runCli(['jobs', 'show', 'greet', 'ada'], { cwd });
    const checked = await runCli(['doctor'], { cwd });
    const checkedWithConfig = await runCli(['doctor', '--config', 'lanekeeper.config.ts'], { cwd });
    const page = await runCli(['console', '--no-open'], { cwd });
    writeConfig(cwd, `throw new Error('half written');`);
    await cli.waitForOutput(/the last good code keeps running\n +Error: half written/);

    expect([submitted.code, shown.code, checked.code]).toEqual([0, 0, 0]);
    expect(shown.stdout).toContain('succeeded');
    expect(checked.stdout).toContain('lanekeeper dev answers');
    expect(checkedWithConfig.stdout).toContain('status --config lanekeeper.config.ts');
    expect(checkedWithConfig.stdout).toContain('errors: 0, warnings: 0');
    expect(page.stdout).toBe(`${url}\n`);
    expect(await (await fetch(`${url}api/source`)).text()).toContain('half written');
    expect(await cli.interrupt()).toMatchObject({ code: 0, stderr: '' });
  });

  it('keeps its address in a private file, and explains a second start and a dead server', async () => {
    const cwd = createFolder(configWithIdleQueues('orders'));
    await using first = spawnDev(cwd);
    const [, url] = await first.waitForOutput(consoleLine);
    const env = readVariables(cwd);

    const twice = await runCli(['dev', '--port', '0'], { cwd });
    first.child.kill('SIGKILL');
    await first.result;
    const dead = await runCli(['dead-letters', 'list', 'orders'], { cwd, env });
    await using second = spawnDev(cwd);

    expect((await second.waitForOutput(consoleLine))[1]).toBe(url);
    expect(env).toEqual({ LANEKEEPER_DEV: url });
    expect(statSync(join(cwd, '.lanekeeper/dev.env')).mode & 0o777).toBe(0o600);
    expect(readFileSync(join(cwd, '.lanekeeper/.gitignore'), 'utf8')).toBe('*\n');
    expect(twice.stderr).toMatch(/^dev-running: lanekeeper dev is already running in this folder/);
    expect(dead.stderr).toMatch(/^dev-unreachable: .* Start it with "lanekeeper dev"/);
  });

  it('starts although another program has its last process id, with a new token for a new port', async () => {
    const cwd = createFolder(configWithIdleQueues('orders'));
    const token = 'a'.repeat(22);
    saveServer(cwd, { url: `http://127.0.0.1:1/${token}/`, pid: process.pid });
    saveVariables(cwd, {});

    await using cli = spawnCli(['dev', '--workers', '1', '--port', '0'], { cwd });

    expect((await cli.waitForOutput(consoleLine))[1]).not.toContain(token);
  });

  it('says so if another program has its port', async () => {
    await using other = createServer().listen(0, '127.0.0.1');
    await once(other, 'listening');
    const { port } = Object(other.address());
    const cwd = createFolder(configWithIdleQueues('orders'));

    const { code, stderr } = await runCli(['dev', '--port', String(port)], { cwd });

    expect(splitLines(stderr)).toEqual([expect.stringMatching(`^port-taken: .*${port}.* --port$`)]);
    expect(code).toBe(1);
  });

  it('stops at Ctrl-C while the config hangs, and leaves no process behind', async () => {
    const cwd = createFolder(
      `import { writeSync } from 'node:fs'; writeSync(1, 'loading in ' + process.pid + '\\n'); for (;;);`,
    );
    await using cli = spawnDev(cwd);
    const [, pid] = await cli.waitForOutput(/loading in (\d+)\n/);

    expect(await cli.interrupt()).toMatchObject({ code: 0, stderr: '' });
    await waitUntil(() => !isAlive(Number(pid)));
  });

  it('leaves no process behind when it is killed, even one whose code blocks', async () => {
    const cwd = createFolder(
      `import { writeSync } from 'node:fs'; writeSync(1, 'loading in ' + process.pid + '\\n');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`,
    );
    await using cli = spawnDev(cwd);
    const [, pid] = await cli.waitForOutput(/loading in (\d+)\n/);
    expect(isAlive(Number(pid))).toBe(true);

    cli.child.kill('SIGKILL');

    await waitUntil(() => !isAlive(Number(pid)));
  });

  it('reloads a config that is edited during the start', async () => {
    const editItself = `(await import('node:fs')).writeFileSync(import.meta.filename, ${JSON.stringify(configWithJobs('first', 'second'))});`;
    const cwd = createFolder(`${configWithJobs('first')}\n${editItself}`);
    await using cli = spawnDev(cwd);

    await cli.waitForOutput(/reloaded .*added second/);

    expect(await cli.interrupt()).toMatchObject({ code: 0 });
  });
});

describe('the file .env of lanekeeper dev', () => {
  /** Its job prints the variables that begin with SHOP_. */
  const config = `
    import { defineConfig, defineJob } from 'lanekeeper';
    import * as v from 'valibot';
    const variables = Object.entries(process.env).filter(([name]) => name.startsWith('SHOP_')).sort();
    const run = async ({ key }) => console.log(key + ' sees [' + variables.map((pair) => pair.join('=')).join(' ') + ']');
    export default defineConfig({ jobs: [defineJob({ name: 'look', input: v.object({}), run })] });`;

  async function readWorkerVariables(cli: ReturnType<typeof spawnCli>, cwd: string, key: string) {
    await runCli(['jobs', 'submit', 'look', key], { cwd });
    const [, variables] = await cli.waitForOutput(new RegExp(`${key} sees \\[(.*)\\]`));
    await cli.waitForOutput(new RegExp(`${key} succeeded`));
    return variables;
  }

  it('gives new workers what was added, changed and removed, keeps the data, and lets the shell win', async () => {
    const cwd = createFolder(config);
    writeFileSync(join(cwd, '.env'), 'SHOP_CHANGED=old\nSHOP_REMOVED=old\nSHOP_SHELL=shell');
    await using cli = spawnCli(['dev', '--workers', '1'], { cwd, env: { SHOP_SHELL: 'shell' } });
    await cli.waitForOutput(consoleLine);
    const before = await readWorkerVariables(cli, cwd, 'before');

    writeFileSync(join(cwd, '.env'), 'SHOP_ADDED=new\nSHOP_CHANGED=new\nSHOP_SHELL=file');
    await cli.waitForOutput(/reloaded +\.env/);

    expect(before).toBe('SHOP_CHANGED=old SHOP_REMOVED=old SHOP_SHELL=shell');
    expect(await readWorkerVariables(cli, cwd, 'after')).toBe(
      'SHOP_ADDED=new SHOP_CHANGED=new SHOP_SHELL=shell',
    );
    expect((await runCli(['jobs', 'show', 'look', 'before'], { cwd })).stdout).toContain(
      'succeeded',
    );
  });

  it('may be created later and deleted again, and be in another folder than the config', async () => {
    // Only `jobs submit` reads the config in this folder.
    const cwd = createFolder(config);
    const file = join(createFolder(config), 'lanekeeper.config.ts');
    await using cli = spawnCli(['dev', '--workers', '1', '--config', file], { cwd });
    await cli.waitForOutput(consoleLine);

    writeFileSync(join(cwd, '.env'), 'SHOP_ADDED=new');
    await cli.waitForOutput(/reloaded +\.env/);
    const created = await readWorkerVariables(cli, cwd, 'created');
    rmSync(join(cwd, '.env'));
    await cli.waitForOutput(/created succeeded.*reloaded +\.env/s);

    expect(created).toBe('SHOP_ADDED=new');
    expect(await readWorkerVariables(cli, cwd, 'deleted')).toBe('');
  });
});
