import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import { permanent } from '../../../lib/core/failures/failure.ts';
import { commands } from '../../../lib/tools/cli/commands.ts';
import { reportError, usageError } from '../../../lib/tools/cli/errors.ts';
import { runCli, spawnCli, splitLines } from '../../support/cli.ts';

describe('help', () => {
  it.each(commands.map(({ name }) => name))('describes the options of %s', async (name) => {
    const { code, stdout, stderr } = await runCli([...name.split(' '), '-h']);
    const changesDeployment = !/^(init|build|console|dev|doctor|status)$| (list|show|sql)$/.test(
      name,
    );

    expect(stdout).toMatch(new RegExp(`^lanekeeper ${name}\\b.*: [A-Z].+\n\n`));
    expect(stdout.includes('--json')).toBe(
      !['init', 'build', 'console', 'postgres sql'].includes(name),
    );
    expect(stdout.includes('--dry-run')).toBe(changesDeployment);
    expect([code, stderr]).toEqual([0, '']);
  });

  it('shows placeholders, defaults and negated flags', async () => {
    const { stdout } = await runCli(['dev', '--help']);

    expect(stdout).toContain('--prefix NAME');
    expect(stdout).toMatch(/--workers N +.* \(default: 2\)\n/);
    expect(stdout).toContain('--no-watch');
  });

  it.each([
    [[], 0],
    [['--help'], 0],
    [['-h'], 0],
    [['jobs', '--help'], 0],
    [['jobs'], 2],
    [['jobs', 'fly'], 2],
    [['fly'], 2],
    [['fly', '--help'], 2],
  ])('lists the commands for %j, and exits with %d', async (args, expectedCode) => {
    const { code, stdout, stderr } = await runCli(args);

    expect(stdout + stderr).toMatch(/\n {2}jobs show +Show/);
    expect(code).toBe(expectedCode);
    expect(stderr === '').toBe(code === 0);
  });
});

describe('--version', () => {
  it('prints the version of the package, in any folder', async () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));

    expect(await runCli(['--version'], { cwd: '/' })).toEqual({
      code: 0,
      stdout: `${version}\n`,
      stderr: '',
    });
  });
});

describe('wrong usage', () => {
  it.each([
    [
      'jobs list a',
      /^resources-unnamed: .*--stack .* set the environment variables LANEKEEPER_TABLES,/,
    ],
    ['jobs cancel', /^usage-wrong: expected NAME \[KEY\]/],
    ['jobs cancel a', /^usage-wrong: pass a KEY, or a filter/],
    [
      'jobs retry a --force',
      /^usage-wrong: --force works only on a single job\. Pass the job's key/,
    ],
    ['jobs retry a --input 1', /^usage-wrong: --input works only on a single job/],
    ['jobs retry a b --error bad', /^usage-wrong: pass either a KEY or filters/],
    ['jobs retry a --status running', /^usage-wrong: --status must be one of failed, .*"running"/],
    ['jobs erase a b', /^usage-wrong: --reason is required/],
    ['jobs notify a b --name c', /^usage-wrong: --id is required/],
    ['jobs notify a b --name c --id d --data yes', /^usage-wrong: --data must be JSON .* got yes/],
    ['outbox drop e --postgres', /^usage-wrong: the id must be the UUID .* got "e"/],
    ['outbox list --postgres --stack shop', /^usage-wrong: .* leave out --stack/],
    ['outbox replay --group G --as x', /^usage-wrong: --as works only together with --for/],
    ['outbox replay --group G --rate 0', /^usage-wrong: --rate .*"0"/],
    ['doctor', /^resources-unnamed: .*--stack .* set the environment variables LANEKEEPER_TABLES,/],
    ['doctor prod', /^usage-wrong: expected no arguments, got "prod"/],
    ['doctor --stack x --endpoint localhost:4566', /^setting-malformed: .*got "localhost:4566"/],
    ['dev --config none.ts', /^config-missing: there is no file .*none\.ts/],
    ['dev --config lib', /^config-missing: there is no file .*lib$/],
    ['dev --host 1', /^usage-wrong: Unknown option '--host' \(see "lanekeeper dev --help"\)/],
    ['jobs show count -7', /^usage-wrong: Unknown option '-7'. Put arguments .* after --/],
  ])('"%s" prints one line and exits with 2', async (commandLine, message) => {
    const { code, stdout, stderr } = await runCli(commandLine.split(' '));

    expect(splitLines(stderr)).toEqual([expect.stringMatching(message)]);
    expect([code, stdout]).toEqual([2, '']);
  });

  it('never takes --dry-run as the value of an option whose value is missing', async () => {
    const { code, stderr } = await runCli(['jobs', 'erase', 'a', 'b', '--reason', '--dry-run']);

    expect(stderr).toMatch(/^usage-wrong: Option '--reason' argument is ambiguous/);
    expect(code).toBe(2);
  });
});

describe('an error', () => {
  it.each([
    [permanent('job-missing', 'there is none'), 1, ['job-missing: there is none']],
    [permanent('setting-missing', 'it is not set'), 2, ['setting-missing: it is not set']],
    [Object.assign(new Error('no'), { name: 'AccessDenied' }), 1, ['AccessDenied: no']],
    [new Error('no'), 1, ['no']],
    [Object.assign(new Error(''), { name: 'TimeoutError' }), 1, ['TimeoutError']],
    ['no', 1, ['no']],
    [
      new AggregateError([new Error('a'), usageError('b')]),
      2,
      ['a', 'usage-wrong: b (see "lanekeeper x --help")'],
    ],
  ])('such as %s is printed, with the exit code %d', (error, code, expectedLines) => {
    const lines: string[] = [];

    expect(
      reportError({ program: 'lanekeeper', log: (line) => lines.push(line) }, 'x', error),
    ).toBe(code);
    expect(lines).toEqual(expectedLines);
  });

  it('points to the endpoint if the server there is not AWS', async () => {
    await using server = createServer((_, response) => response.writeHead(404).end('<h1>No</h1>'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const env = { LANEKEEPER_TABLES: '{"jobs":"jobs"}' };

    const { code, stderr } = await runCli(['jobs', 'list', 'a', '--endpoint', endpoint], { env });

    expect(stderr).toMatch(/HTTP 404 .* Check the endpoint/);
    expect(code).toBe(1);
  });
});

describe('the process', () => {
  it('exits with the command’s code, and prints errors to standard error', async () => {
    const { code, stdout, stderr } = await spawnCli(['fly']).result;

    expect(stderr).toMatch(/^usage-wrong: there is no command "fly"/);
    expect([code, stdout]).toEqual([2, '']);
  });

  it('exits quietly if a reader such as head closes the pipe', async () => {
    const cli = spawnCli(['--help']);
    cli.child.stdout.destroy();

    expect(await cli.result).toMatchObject({ code: 0, stderr: '' });
  });
});
