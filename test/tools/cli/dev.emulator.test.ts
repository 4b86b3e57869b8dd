import { execSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  emulatorEndpoint,
  runCli,
  spawnCli,
  splitLines,
  unreachableEndpoint,
} from '../../support/cli.ts';
import {
  configWithIdleQueues,
  configWithJobs,
  createFolder,
  isAlive,
  waitUntil,
  writeConfig,
} from '../dev/project.ts';

describe('lanekeeper dev refuses to start', () => {
  const args = ['dev', '--endpoint', unreachableEndpoint];

  it.each([
    [['dev', '--prefix', 'shop'], /^usage-wrong: --prefix .* needs --endpoint/],
    [['dev', '--port', '70000'], /^usage-wrong: --port .*got "70000"/],
    [['dev', '--endpoint', 'localhost:4566'], /^setting-malformed: .*got "localhost:4566"/],
    [[...args, '--prefix', 'My_App'], /^setting-malformed: --prefix .*got "My_App"/],
    [[...args, '--workers', '0'], /^usage-wrong: --workers .*got "0"/],
    [[...args, '--config', 'none.ts'], /^config-missing: there is no file .*none\.ts/],
  ])('with the arguments %j', async (wrongArgs, message) => {
    const cwd = createFolder(configWithIdleQueues('own'));

    const { code, stdout, stderr } = await runCli(wrongArgs, { cwd });

    expect(splitLines(stderr)).toEqual([expect.stringMatching(message)]);
    expect([code, stdout]).toEqual([2, '']);
  });

  it('without a config, and explains how to write one', async () => {
    const { code, stderr } = await runCli(args, { cwd: createFolder() });

    expect(stderr).toMatch(/^config-missing: there is no lanekeeper\.config\.ts in .*defineConfig/);
    expect(code).toBe(2);
  });

  it('with a config that this Node can’t read', async () => {
    const file = join(createFolder(), 'lanekeeper.config.tsx');
    writeFileSync(file, 'export default {};');

    const { code, stderr } = await runCli([...args, '--config', file, '--no-watch']);

    expect(stderr).toMatch(
      /^config-invalid: Node v\d+\.\S+ can't load .*\.tsx: .*--save-dev tsx\n$/,
    );
    expect(code).toBe(1);
  });

  it('if the emulator is unreachable', async () => {
    const cwd = createFolder(configWithIdleQueues('own'));

    const { code, stderr } = await runCli(args, { cwd });

    expect(stderr).toMatch(/^endpoint-unreachable: .*127\.0\.0\.1.*\n$/);
    expect(code).toBe(1);
  });
});

describe('lanekeeper dev --endpoint', () => {
  const spawnDev = (cwd: string, prefix: string) =>
    spawnCli(
      [
        'dev',
        '--endpoint',
        emulatorEndpoint,
        '--workers',
        '1',
        '--prefix',
        `${prefix}-${process.pid}`,
      ],
      { cwd },
    );

  it('lists its resources, notices edits during and right after its start, and leaves no process behind', async () => {
    const configWith = (...names: string[]) =>
      `console.log('loading in', process.pid); ${configWithIdleQueues(...names)}`;
    const cwd = createFolder(configWith('first'));
    await using cli = spawnDev(cwd, 'watch');

    await cli.waitForOutput(/loading in \d+/);
    writeConfig(cwd, configWith('first', 'second'));
    await cli.waitForOutput(/^settings /m);
    writeConfig(cwd, configWith('first', 'second', 'third'));
    await cli.waitForOutput(/reloaded.*third/);
    const { code, stdout, stderr } = await cli.interrupt();

    expect([code, stderr]).toEqual([0, '']);
    expect(stdout).toContain(`, on ${emulatorEndpoint}`);
    expect(stdout).toMatch(new RegExp(`queue     first  .*watch-${process.pid}-first.fifo`));
    expect(stdout).toMatch(/reloaded .*added second/);
    expect(stdout).not.toMatch(/ended|SIGKILL/);
    const pids = [...stdout.matchAll(/loading in (\d+)/g)].map(([, pid]) => Number(pid));
    await waitUntil(() => !pids.some(isAlive));
  });

  it('prints the names of queues that other commands take', async () => {
    const cwd = createFolder(configWithIdleQueues('orders'));
    await using cli = spawnDev(cwd, 'names');
    const [, name = ''] = await cli.waitForOutput(/^queue +(\S+) /m);

    const sent = await runCli(['queues', 'send', name, 'hello', '--group', 'bob'], { cwd });
    const listed = await runCli(['dead-letters', 'list', name], { cwd });

    expect([sent.code, listed.code]).toEqual([0, 0]);
    await cli.waitForOutput(new RegExp(`${name} +message \\S+ succeeded`, 'm'));
  });

  it('prints a command for the user’s scripts, and updates their variables before it reports a reload', async () => {
    const cwd = createFolder(configWithJobs('first'));
    writeFileSync(
      join(cwd, 'app.ts'),
      `import { onAws } from 'lanekeeper/aws'; onAws().store; console.log(process.env.LANEKEEPER_TARGETS as string);`,
    );
    await using cli = spawnDev(cwd, 'script');
    const [, command = ''] = await cli.waitForOutput(/^settings .* processes: (.+)\n/m);
    const readTargets = () => {
      const output = execSync(command.replace('SCRIPT', 'app.ts'), {
        cwd,
        env: { PATH: dirname(process.execPath), NODE_OPTIONS: '--conditions=lanekeeper-source' },
      });
      return Object.keys(JSON.parse(output.toString())).sort();
    };
    expect(readTargets()).toEqual(['events', 'job-first', 'wake-ups']);

    writeConfig(cwd, configWithJobs('first', 'second'));
    await cli.waitForOutput(/reloaded .*added second/);

    expect(readTargets()).toEqual(['events', 'job-first', 'job-second', 'wake-ups']);
    expect(await cli.interrupt()).toMatchObject({ code: 0, stderr: '' });
  });
});
