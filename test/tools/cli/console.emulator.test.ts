import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { deploymentEnv, runCli, spawnCli, unreachableEndpoint } from '../../support/cli.ts';
import { createCliDeployment, createQueuedJob, readJobRow } from './deployment.ts';

const config = 'test/tools/cli/count.config.ts';

/** Returns the variables of a deployment that doesn't answer. */
function createUnreachableEnv(target: string) {
  return deploymentEnv({
    tables: { jobs: 'jobs', messages: 'messages' },
    bucket: 'results',
    targets: { [target]: `${unreachableEndpoint}/1/${target}.fifo` },
  });
}

describe('lanekeeper console', () => {
  it.each([
    [[], 'dev'],
    [['--write'], 'dev'],
    [['--config', config], `dev --config ${config}`],
  ])('names dev and --stack if it has nothing to show, with the options %j', async (flags, dev) => {
    const cwd = mkdtempSync(join(tmpdir(), 'console-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));

    expect(await runCli(['console', ...flags], { cwd })).toEqual({
      code: 2,
      stdout: '',
      stderr: expect.stringMatching(`Pass --stack.*start "lanekeeper ${dev}"`),
    });
  });

  it('passes its token to the browser in a private file, which it deletes at the end', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'browser-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const argsFile = join(folder, 'args');
    writeFileSync(argsFile, '');
    for (const name of ['xdg-open', 'open'])
      writeFileSync(join(folder, name), `#!/bin/sh\nprintf %s "$*" > '${argsFile}'`, {
        mode: 0o700,
      });
    await using cli = spawnCli(['console', '--endpoint', unreachableEndpoint], {
      env: { ...createUnreachableEnv('job-count'), PATH: folder, DISPLAY: ':0' },
    });

    const [url, token = ''] = await cli.waitForOutput(/http\S+\/(\S+)\/(?=\n)/);
    const args = await vi.waitUntil(() => readFileSync(argsFile, 'utf8'), { timeout: 120_000 });

    expect(args).not.toContain(token);
    const page = fileURLToPath(args);
    expect(statSync(page).mode & 0o777).toBe(0o600);
    expect(readFileSync(page, 'utf8')).toContain(`content="0; url=${url}"`);
    await cli.interrupt();
    expect(existsSync(dirname(page))).toBe(false);
  });
});

describe('lanekeeper console for a deployment', () => {
  it('changes a job only with --write, and submits one with the schemas of --config', async () => {
    const { backend, settings } = await createCliDeployment();
    const id = await createQueuedJob(backend, 'queued');
    const cancel = { job: id, seen: { generation: 0, status: 'queued' } };
    const submit = { name: 'count', key: 'new', input: '{"n":1}' };
    await using readOnly = await openConsole([], deploymentEnv(settings));
    await using writable = await openConsole(
      ['--write', '--config', config],
      deploymentEnv(settings),
    );

    expect(await readOnly.act('cancel', cancel)).toMatchObject({ error: { code: 'read-only' } });
    expect(await readJobRow(backend, id)).toMatchObject({ status: 'queued' });
    expect(await writable.act('cancel', cancel)).toMatchObject({ kind: 'done' });
    expect(await writable.act('submit', submit)).toMatchObject({ kind: 'done' });
  });

  it('refuses to submit a job that has another group in --config', async () => {
    const { settings } = await createCliDeployment();
    const catalog = [{ name: 'count', group: 'count', notifications: [] }];
    const env = { ...deploymentEnv(settings), LANEKEEPER_CATALOG: JSON.stringify(catalog) };
    await using page = await openConsole(['--write', '--config', config], env);

    const answer = await page.act('submit', { name: 'count', key: 'a', input: '{"n":1}' });

    expect(answer).toMatchObject({ error: { code: 'config-differs' } });
  });

  it.each([
    ['the endpoint is unreachable', 'job-count', /Could not read.*ECONNREFUSED/],
    ['the variables name no job and no queue', 'events', /Could not read any job or queue/],
  ])('says on the page that %s, and stops at Ctrl-C', async (_, target, alert) => {
    const env = createUnreachableEnv(target);
    await using page = await openConsole(['--endpoint', unreachableEndpoint], env);

    const overview = await (await fetch(`${page.url}api/overview`)).text();

    expect(overview).toMatch(alert);
    expect(await page.interrupt()).toMatchObject({ code: 0 });
  });
});

async function openConsole(flags: readonly string[], env: ReturnType<typeof deploymentEnv>) {
  const cli = spawnCli(['console', '--no-open', ...flags], { env });
  const [url] = await cli.waitForOutput(/http\S+\/(?=\n)/);
  const headers = { 'content-type': 'application/json', origin: new URL(url).origin };
  async function act(kind: string, action: object): Promise<unknown> {
    const request = { method: 'POST', headers, body: JSON.stringify(action) };
    return (await fetch(`${url}api/actions/job/${kind}`, request)).json();
  }
  return { ...cli, url, act };
}
