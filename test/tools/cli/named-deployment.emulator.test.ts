import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { saveServer, saveVariables } from '../../../lib/tools/cli/project/dev-files.ts';
import { createTestResources } from '../../aws/support/resources.ts';
import {
  deploymentEnv,
  emulatorEndpoint,
  runCli,
  splitLines,
  unreachableEndpoint,
} from '../../support/cli.ts';

/** Only a terminal can ask. */
const terminal = { ask: async () => '' };

const production = {
  AWS_ENDPOINT_URL: emulatorEndpoint,
  LANEKEEPER_TABLES: '{"jobs":"shop-prod-jobs"}',
  LANEKEEPER_BUCKET: 'shop-prod-results',
  LANEKEEPER_TARGETS: '{"queue-orders":"arn:aws:sqs:us-east-1:000000000000:shop-prod-orders.fifo"}',
};
const LANEKEEPER_DEV = `${unreachableEndpoint}/${'a'.repeat(22)}/`;
const erase = ['jobs', 'erase', 'invoice', 'inv-7', '--reason', 'request 512'];

const formatLine = (name: string) =>
  `using the deployment with ${name}, from the LANEKEEPER_* variables`;

describe('a command whose deployment comes from the variables', () => {
  it.each([
    ['its bucket', {}, 'shop-prod-results'],
    ['a table if it has no bucket', { LANEKEEPER_BUCKET: undefined }, 'shop-prod-jobs'],
    ['a table if its bucket is empty', { LANEKEEPER_BUCKET: '' }, 'shop-prod-jobs'],
    [
      'a queue if it has neither',
      { LANEKEEPER_BUCKET: undefined, LANEKEEPER_TABLES: '{}' },
      'arn:aws:sqs:us-east-1:000000000000:shop-prod-orders.fifo',
    ],
  ])('names %s in a terminal', async (_, changes, name) => {
    const { stderr } = await runCli(erase, { ...terminal, env: { ...production, ...changes } });

    expect(splitLines(stderr)[0]).toBe(formatLine(name));
  });

  it.each([[erase], [['doctor']]])('names it before its first request fails: %j', async (args) => {
    const env = {
      ...production,
      AWS_ENDPOINT_URL: unreachableEndpoint,
      LANEKEEPER_TARGETS: '{"*":"names.json"}',
    };

    const { stdout, stderr } = await runCli(args, { ...terminal, env });

    expect(splitLines(stderr)[0]).toBe(formatLine('shop-prod-results'));
    expect(stdout + stderr).toContain('ECONNREFUSED');
  });

  it('names it if --region overrules LANEKEEPER_DEV', async () => {
    const env = { ...production, LANEKEEPER_DEV };

    const { stderr } = await runCli([...erase, '--region', 'us-east-1'], { ...terminal, env });

    expect(splitLines(stderr)[0]).toBe(formatLine('shop-prod-results'));
  });

  it('adds one line in a terminal, and none in a script', async () => {
    const { settings } = await createTestResources();
    const env = deploymentEnv(settings);

    const inScript = await runCli(['outbox', 'list'], { env });
    const inTerminal = await runCli(['outbox', 'list'], { ...terminal, env });

    const line = formatLine(String(settings.bucket));
    expect(inScript.code).toBe(0);
    expect(inTerminal).toEqual({ ...inScript, stderr: `${line}\n${inScript.stderr}` });
  });
});

describe('a command in a terminal names no deployment', () => {
  it('with --stack', async () => {
    const { stderr } = await runCli([...erase, '--stack', 'shop'], {
      ...terminal,
      env: production,
    });

    expect(splitLines(stderr)).toEqual([expect.stringMatching(/^stack-missing: /)]);
  });

  it('if the shell has the variables of dev', async () => {
    const { stderr } = await runCli(erase, { ...terminal, env: { ...production, LANEKEEPER_DEV } });

    expect(splitLines(stderr)).toEqual([expect.stringMatching(/^dev-unreachable: /)]);
  });

  it.each([
    ['in memory', { LANEKEEPER_DEV }, /^dev-unreachable: /],
    ['on an emulator', production, /^ResourceNotFoundException: /],
  ])('if dev runs in its folder, %s', async (_, variables, error) => {
    const cwd = mkdtempSync(join(tmpdir(), 'lanekeeper-dev-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    saveVariables(cwd, variables);
    saveServer(cwd, { url: LANEKEEPER_DEV, pid: process.pid });

    const { stderr } = await runCli(erase, { ...terminal, cwd });

    expect(splitLines(stderr)).toEqual([expect.stringMatching(error)]);
  });
});
