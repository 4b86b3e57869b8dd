import { execSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { formatRunHint } from '../../lib/cli/dev.ts';
import { configWithIdleQueues, createProjectFolder, waitUntil } from '../dev/project.ts';
import {
  deploymentEnv,
  emulatorEndpoint,
  runCli,
  spawnCli,
  splitLines,
  unreachableEndpoint,
} from '../support/cli.ts';

describe('lanekeeper dev refuses to start', () => {
  const args = ['dev', '--endpoint', unreachableEndpoint];

  it.each([
    [['dev'], /^endpoint-missing: .*needs an emulator.*AWS_ENDPOINT_URL/],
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

    const { code, stderr } = await runCli([...args, '--config', file]);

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

  it('with unsuitable resources, and prints one line for each problem', async () => {
    const name = `cli-${process.pid}-by-hand`;
    const { QueueUrl = '' } = await new SQSClient({}).send(
      new CreateQueueCommand({ QueueName: name }),
    );
    await createTableWithoutStream(name);
    const cwd = createFolder(configWithIdleQueues('own'));
    const env = deploymentEnv({
      tables: { jobs: name, messages: 'no-messages' },
      bucket: 'no-bucket',
      targets: { own: QueueUrl },
    });

    const { code, stdout, stderr } = await runCli(['dev'], { cwd, env });

    const codes = splitLines(stderr).map((line) => line.split(':')[0]);
    expect(codes.toSorted()).toEqual([
      'bucket-missing',
      'index-missing',
      'index-missing',
      'index-missing',
      'queue-not-fifo',
      'stream-off',
      'table-missing',
    ]);
    expect(stderr).toContain(`"${name}"`);
    expect([code, stdout]).toEqual([1, '']);
  });
});

describe('lanekeeper dev', () => {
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

  it('stops at Ctrl-C while the config hangs, and leaves no process behind', async () => {
    const cwd = createFolder(
      `import { writeSync } from 'node:fs'; writeSync(1, 'loading in ' + process.pid + '\\n'); for (;;);`,
    );
    await using cli = spawnDev(cwd, 'hang');
    const [, pid] = await cli.waitForOutput(/loading in (\d+)\n/);

    expect(await cli.interrupt()).toMatchObject({ code: 0, stderr: '' });
    await waitUntil(() => !isAlive(Number(pid)));
  });

  it('leaves no process behind when it is killed, even one whose code blocks', async () => {
    const cwd = createFolder(
      `import { writeSync } from 'node:fs'; writeSync(1, 'loading in ' + process.pid + '\\n');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`,
    );
    await using cli = spawnDev(cwd, 'orphan');
    const [, pid] = await cli.waitForOutput(/loading in (\d+)\n/);
    expect(isAlive(Number(pid))).toBe(true);

    cli.child.kill('SIGKILL');

    await waitUntil(() => !isAlive(Number(pid)));
  });

  it('lists its resources, notices edits during and right after its start, and leaves no process behind', async () => {
    const cwd = createFolder(configWithIdleQueues('first'));
    await using cli = spawnDev(cwd, 'watch');

    await cli.waitForOutput(/worker \d+ started/);
    writeConfig(cwd, configWithIdleQueues('first', 'second'));
    await cli.waitForOutput(/^settings /m);
    writeConfig(cwd, configWithIdleQueues('first', 'second', 'third'));
    await cli.waitForOutput(/reloaded.*third\.fifo/);
    const { code, stdout, stderr } = await cli.interrupt();

    expect([code, stderr]).toEqual([0, '']);
    expect(stdout).toContain(`endpoint  ${emulatorEndpoint}`);
    expect(stdout).toContain(`queue     watch-${process.pid}-first.fifo`);
    expect(stdout).toMatch(/reloaded, added: .*second\.fifo/);
    expect(stdout).not.toMatch(/ended|SIGKILL/);
    const pids = [...stdout.matchAll(/worker (\d+) started/g)].map(([, pid]) => Number(pid));
    await waitUntil(() => !pids.some(isAlive));
  });

  it('prints the names of queues that other commands take', async () => {
    const cwd = createFolder(configWithIdleQueues('orders'));
    await using cli = spawnDev(cwd, 'names');
    const [, name = ''] = await cli.waitForOutput(/^queue +(\S+) /m);
    const env = parseEnv(readFileSync(join(cwd, '.lanekeeper/dev.env'), 'utf8'));

    const sent = await runCli(['queues', 'send', name, 'hello', '--group', 'bob'], { env });
    const listed = await runCli(['dead-letters', 'list', name], { env });
    const released = await runCli(['groups', 'release', name, 'bob'], { env });

    expect([sent.code, listed.code]).toEqual([0, 0]);
    expect(released.stderr).toContain(`group bob of ${name} is not parked`);
    await cli.waitForOutput(new RegExp(`^${name}  1 done`, 'm'));
  });

  it('is shown by the console while it runs, or if its variables are loaded', async () => {
    const cwd = createFolder(configWithIdleQueues('orders'));
    await using cli = spawnDev(cwd, 'shown');
    await cli.waitForOutput(/^settings /m);
    const variables = parseEnv(readFileSync(join(cwd, '.lanekeeper/dev.env'), 'utf8'));
    const showsDev = async (flags: string[], env = {}) => {
      await using page = spawnCli(['console', '--no-open', ...flags], { cwd, env });
      const [url] = await page.waitForOutput(/http\S+\/(?=\n)/);
      const reader = (await fetch(`${url}changes`)).body?.getReader();
      const changes = new TextDecoder().decode((await reader?.read())?.value);
      await reader?.cancel();
      return changes.includes(emulatorEndpoint) && changes.includes('"readErrors":[]');
    };

    expect(await showsDev([])).toBe(true);
    expect(await showsDev(['--playground'])).toBe(false);
    cli.child.kill('SIGKILL');
    await cli.result;
    expect(await showsDev([])).toBe(false);
    expect(await showsDev([], variables)).toBe(true);
  });

  it('reloads a config that is edited during the start', async () => {
    const editItself = `(await import('node:fs')).writeFileSync(import.meta.filename, ${JSON.stringify(configWithJobs('first', 'second'))});`;
    const cwd = createFolder(`${configWithJobs('first')}\n${editItself}`);
    await using cli = spawnDev(cwd, 'early');

    await cli.waitForOutput(/reloaded, added: \S+-commands-second/);

    expect(await cli.interrupt()).toMatchObject({ code: 0 });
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
      // This PATH has only the system's Node, which may be older.
      const output = execSync(command, { cwd, env: { PATH: '/usr/bin:/bin' } });
      return Object.keys(JSON.parse(output.toString())).sort();
    };
    expect(readTargets()).toEqual(['commands-first', 'events', 'wake-ups']);

    writeConfig(cwd, configWithJobs('first', 'second'));
    await cli.waitForOutput(/reloaded, added: \S+-commands-second/);

    expect(readTargets()).toEqual(['commands-first', 'commands-second', 'events', 'wake-ups']);
    expect(await cli.interrupt()).toMatchObject({ code: 0, stderr: '' });
  });
});

describe('the command for the user’s scripts', () => {
  it.each([
    [
      'has the relative path and the flags of a Node inside the project',
      ['/home/me/shop/node_modules/node/bin/node', '--conditions=lanekeeper-source'],
      'lanekeeper.config.ts',
      'node_modules/node/bin/node --conditions=lanekeeper-source --env-file=.lanekeeper/dev.env app.ts',
    ],
    [
      'has the absolute path of any other Node, and the config’s file extension',
      ['/usr/bin/node'],
      'lanekeeper.config.mjs',
      '/usr/bin/node --env-file=.lanekeeper/dev.env app.mjs',
    ],
    [
      'quotes a path with a space',
      ['/opt/my node/node'],
      'lanekeeper.config.js',
      "'/opt/my node/node' --env-file=.lanekeeper/dev.env app.js",
    ],
  ])('%s', (_, nodeCommand, config, command) => {
    expect(formatRunHint({ nodeCommand, cwd: '/home/me/shop' }, config)).toBe(command);
  });

  it('imports tsx if the project has it, since Node alone refuses imports in CommonJS', () => {
    const cwd = mkdtempSync(join(tmpdir(), 'lanekeeper-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    mkdirSync(join(cwd, 'node_modules/tsx'), { recursive: true });
    writeFileSync(join(cwd, 'node_modules/tsx/index.js'), '');

    expect(formatRunHint({ nodeCommand: ['/usr/bin/node'], cwd }, 'lanekeeper.config.ts')).toBe(
      '/usr/bin/node --import tsx --env-file=.lanekeeper/dev.env app.ts',
    );
  });
});

function createFolder(config?: string): string {
  const { folder, removeFolder } = createProjectFolder();
  onTestFinished(removeFolder);
  if (config !== undefined) writeConfig(folder, config);
  return folder;
}

function writeConfig(folder: string, config: string): void {
  writeFileSync(join(folder, 'lanekeeper.config.ts'), config);
}

function configWithJobs(...names: readonly string[]): string {
  return `
    import { defineConfig, defineJob } from 'lanekeeper';
    import * as v from 'valibot';
    const job = (name: string) => defineJob({ name, input: v.object({}), run: async () => {} });
    export default defineConfig({ jobs: ${JSON.stringify(names)}.map(job) });`;
}

function createTableWithoutStream(TableName: string) {
  return new DynamoDBClient({}).send(
    new CreateTableCommand({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [
        { AttributeName: 'pk', KeyType: 'HASH' },
        { AttributeName: 'sk', KeyType: 'RANGE' },
      ],
      AttributeDefinitions: [
        { AttributeName: 'pk', AttributeType: 'S' },
        { AttributeName: 'sk', AttributeType: 'S' },
      ],
    }),
  );
}

/** A killed process counts as alive until its parent has collected its exit status. */
function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
