import { execSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateTableCommand, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { CreateQueueCommand, SQSClient } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { formatRunHint } from '../../../lib/tools/cli/project/dev.ts';
import {
  deploymentEnv,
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
      targets: { 'queue-own': QueueUrl },
    });

    const { code, stdout, stderr } = await runCli(['dev', '--endpoint', emulatorEndpoint], {
      cwd,
      env,
    });

    const codes = splitLines(stderr).map((line) => line.split(':')[0]);
    expect(codes.toSorted()).toEqual([
      'bucket-missing',
      'index-missing',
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
      // This PATH has only the system's Node, which may be older.
      const output = execSync(command, { cwd, env: { PATH: '/usr/bin:/bin' } });
      return Object.keys(JSON.parse(output.toString())).sort();
    };
    expect(readTargets()).toEqual(['commands-first', 'events', 'wake-ups']);

    writeConfig(cwd, configWithJobs('first', 'second'));
    await cli.waitForOutput(/reloaded .*added second/);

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
