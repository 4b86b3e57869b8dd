import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { findProgram } from '../../../lib/tools/cli/program.ts';
import { createApi } from '../../../lib/tools/console/routes.ts';
import { formatRepair } from '../../../lib/tools/doctor/finding.ts';
import { completeCommands, formatCommand } from '../../../lib/tools/operations/action.ts';
import { quoteForShell } from '../../../lib/tools/operations/format.ts';
import { runCli } from '../../support/cli.ts';
import { startProject } from '../operations/project.ts';

const program = 'npx --no-install lanekeeper';
const noRegion = { AWS_REGION: undefined, AWS_DEFAULT_REGION: undefined };

describe('a printed command', () => {
  const underNpm = (script: string) => ({
    npm_config_user_agent: 'npm/11',
    npm_lifecycle_event: script,
  });

  it.each([
    ['npx', underNpm('npx'), program],
    ['another npm script', underNpm('doctor'), program],
    ['npm run lanekeeper', underNpm('lanekeeper'), 'npm run lanekeeper --'],
    [
      'npx --package',
      { ...underNpm('npx'), npm_config_package: './a.tgz' },
      'npx --yes --package=./a.tgz lanekeeper',
    ],
    ['/shop/node_modules/.bin/lanekeeper', {}, program],
    ['/usr/local/bin/lanekeeper', {}, 'lanekeeper'],
  ])('works in the shell that has run %s', (start, env, expected) => {
    expect(findProgram(env, start)).toBe(expected);
  });

  it.each(['--help', 'queues send --help', 'status --wrong', 'status', 'groups retry payout ada'])(
    'begins as the user’s own did, in the output of %s',
    async (line) => {
      const source = { ...startProject().source, program, readAlarms: undefined };

      const { stdout, stderr } = await runCli(line.split(' '), { program, source });

      expect(stdout + stderr).toContain(program);
      expect(stdout + stderr).not.toMatch(/("| {2})lanekeeper /);
    },
  );

  it.each([
    ['--stack shop --region eu-west-1', undefined, ' --stack shop --region eu-west-1'],
    ['--stack shop', 'http://127.0.0.1:1', ' --stack shop --endpoint http://127.0.0.1:1'],
    // With `--endpoint`, the command would no longer find a `dev` that runs on an emulator.
    ['--data', 'http://127.0.0.1:1', ''],
  ])(
    'of an error reaches the same deployment as %s with the endpoint %s',
    async (flags, url, end) => {
      const env = { ...noRegion, AWS_ENDPOINT_URL: url };
      const settings = { program, source: startProject().source, env };

      const { stderr } = await runCli(`jobs show payout gone ${flags}`.split(' '), settings);

      expect(stderr).toContain(`"${program} jobs list payout${end}"`);
    },
  );

  const AWS_REGION = 'eu-west-1';

  it.each([
    ['--stack shop', { AWS_REGION }, 'eu-west-1'],
    ['--stack shop --region us-east-2', { AWS_REGION }, 'us-east-2'],
    ['--data', { AWS_REGION, LANEKEEPER_TARGETS: '{}' }, 'eu-west-1'],
    // The SDK ignores this variable, so it counts only for an emulator.
    ['--stack shop --endpoint http://127.0.0.1:1', { AWS_DEFAULT_REGION: AWS_REGION }, 'eu-west-1'],
    ['--stack shop', { AWS_DEFAULT_REGION: AWS_REGION }, undefined],
    // With `--region`, the command would no longer find `dev`.
    ['--data', { AWS_REGION }, undefined],
    ['--data', { AWS_REGION, LANEKEEPER_TARGETS: '{}', LANEKEEPER_DEV: 'a' }, undefined],
  ])('stays in the region of %s with the variables %j', async (flags, env, region) => {
    const settings = { source: startProject().source, env: { ...noRegion, ...env } };

    const { stderr } = await runCli(`jobs show payout gone ${flags}`.split(' '), settings);

    expect(stderr).toContain('"lanekeeper jobs list payout');
    expect(/--region ([\w-]+)/.exec(stderr)?.[1]).toBe(region);
  });

  it('stays in its region if it comes from the description of an alarm', async () => {
    const { local, source } = startProject();
    const alarm = {
      name: 'shop/Lanekeeper/cleanup/Stopped',
      description:
        'It has stopped. "npx --no-install lanekeeper doctor --stack shop/Lanekeeper" says more.',
      since: local.clock.now(),
    };
    const commandOptions = ['--stack', 'shop', '--region', 'eu-west-1'];

    const { stdout } = await runCli(['status'], {
      source: { ...source, commandOptions, readAlarms: async () => [alarm] },
    });

    expect(stdout).toContain('"lanekeeper doctor --stack shop --region eu-west-1"');
  });

  it('of an error in the console reaches its deployment', async () => {
    const source = { ...startProject().source, program };
    const api = createApi({ getSource: () => source, canWrite: false });

    const response = await api.request(`/job?id=payout-${'0'.repeat(32)}`);

    expect(await response.text()).toContain(`${program} jobs list payout --stack shop`);
  });

  it('is complete in the reason why status could not read PostgreSQL', async () => {
    const database = { call: () => Promise.reject(new Error('Run "lanekeeper postgres sql"')) };
    const source = { ...startProject().source, program, database };

    expect((await runCli(['status'], { source })).stdout).toContain(`"${program} postgres sql"`);
  });

  it('of an error repeats the config that the user has named', async () => {
    const line = 'outbox drop 7 --postgres --config src/shop.ts';

    const { stderr } = await runCli(line.split(' '));

    expect(stderr).toContain('"lanekeeper outbox list --postgres --config src/shop.ts"');
  });

  it('of status repeats the config that the user has named', async () => {
    const source = { ...startProject().source, readAlarms: undefined };

    const { stdout } = await runCli(['status', '--config', 'src/shop.ts'], { source });

    expect(stdout).toMatch(/lanekeeper status \S+ --config src\/shop.ts --stack shop/);
  });

  it.each(commands)('repeats only the options that $name takes', async ({ name, load }) => {
    const { options } = await load();
    const style = { program, configPath: 'shop.ts', commandOptions: ['--stack', 'shop'] };

    expect(formatCommand(style, name).includes('--stack shop')).toBe('stack' in options);
    expect(formatCommand(style, name)).toContain('--config shop.ts');
    expect(options).toHaveProperty('config');
  });

  it.each(['dev', 'postgres sql', 'outbox list --postgres', 'doctor --stack shop'])(
    'gets no option that it refuses or has already: %s',
    (words) => {
      const style = { program, commandOptions: ['--stack', 'shop'] };

      expect(completeCommands(style, `Run "lanekeeper ${words}"`)).toBe(
        `Run "${program} ${words}"`,
      );
    },
  );
});

describe('--config', () => {
  it('is passed on by a command that needs no config', async () => {
    const line = 'jobs show payout gone --config src/shop.ts';

    const { stderr } = await runCli(line.split(' '), { source: startProject().source });

    expect(stderr).toContain('"lanekeeper jobs list payout --config src/shop.ts"');
  });

  it('without PostgreSQL leaves doctor asking for a deployment', async () => {
    const config = resolve('test/tools/cli/count.config.ts');

    const { code, stderr } = await runCli(['doctor', '--config', config]);

    expect(stderr).toMatch(/^resources-unnamed: .*Pass --stack/);
    expect(code).toBe(2);
  });
});

describe('a repair of doctor on AWS', () => {
  it('names the region in each of its commands, and keeps the URL of its queue', () => {
    const call = 'sqs a --queue-url https://sqs.eu-west-1.amazonaws.com/1/q';

    expect(formatRepair([call, 'sqs b'], 'eu-west-1')).toBe(
      `aws --region eu-west-1 ${call} && aws --region eu-west-1 sqs b`,
    );
  });
});

describe('a backslash in a printed command', () => {
  it.each([
    ['a\\', String.raw`'a'\\''`],
    [String.raw`\'; ls #`, String.raw`''\\''\''; ls #'`],
    [String.raw`a\\b`, String.raw`'a'\\'\b'`],
    [String.raw`{"a":"\"b\""}`, String.raw`'{"a":"\"b\""}'`],
  ])('leaves the quotes only where fish would read it as an escape: %s', (word, quoted) => {
    expect(quoteForShell(word)).toBe(quoted);
    expect(execFileSync('sh', ['-c', `printf %s ${quoted}`], { encoding: 'utf8' })).toBe(word);
  });
});
