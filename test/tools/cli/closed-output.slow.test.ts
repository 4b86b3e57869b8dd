import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parseJsonLines, runCli, spawnCli } from '../../support/cli.ts';

const config = ['--config', join(import.meta.dirname, 'closed-output.config.ts')];

describe('when a reader such as head has closed the output', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'lanekeeper-closed-output-'));
  let dev: ReturnType<typeof spawnCli>;
  const run = (line: string) => runCli([...line.split(' '), ...config], { cwd });
  const list = async (status: string) =>
    parseJsonLines((await run(`jobs list nap --status ${status} --json`)).stdout);

  async function runUnread(line: string): Promise<number | null> {
    const { child, result } = spawnCli(line.split(' '), { cwd });
    child.stdout.destroy();
    child.stderr.destroy();
    return (await result).code;
  }

  beforeAll(async () => {
    dev = spawnCli(['dev', '--json', '--no-watch', '--workers', '1', ...config], { cwd });
    await dev.waitForOutput(/"kind":"ready"/);
  });
  afterAll(async () => {
    await dev.interrupt();
    rmSync(cwd, { recursive: true });
  });

  it('a command finishes its changes', async () => {
    for (const key of ['a', 'b', 'c']) await run(`jobs submit nap ${key}`);
    await vi.waitFor(async () => expect(await list('waiting')).toHaveLength(3), 60_000);

    expect(await runUnread('jobs cancel nap --status waiting --yes')).toBe(0);
    expect(await list('cancelled')).toHaveLength(3);
  });

  it.each([
    ['jobs show nap missing', 1],
    ['jobs list nap --limit none', 2],
  ])('"%s" still exits with %i', async (line, code) => {
    expect(await runUnread(line)).toBe(code);
  });

  it('dev stops at its next line', async () => {
    dev.child.stdout.destroy();
    await run('jobs submit nap d');

    expect(await dev.result).toMatchObject({ code: 0 });
  });

  it('console stops, because nobody has received its URL', async () => {
    await using aws = createServer((_, response) => response.writeHead(404).end());
    await once(aws.listen(0, '127.0.0.1'), 'listening');
    const endpoint = `http://127.0.0.1:${(aws.address() as AddressInfo).port}`;
    const env = { LANEKEEPER_TABLES: '{}', LANEKEEPER_TARGETS: '{}', LANEKEEPER_BUCKET: 'files' };
    await using cli = spawnCli(['console', '--no-open', '--endpoint', endpoint], { cwd, env });
    cli.child.stdout.destroy();

    expect(await cli.result).toMatchObject({ code: 0, stderr: expect.stringContaining('token') });
  });
});
