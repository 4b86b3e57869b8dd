import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type Duration, seconds } from '../../../lib/core/time.ts';
import type { DevEvent } from '../../../lib/tools/dev/events.ts';
import { readPlan } from '../../../lib/tools/dev/worker-process.ts';
import { compileCacheEnv } from '../../support/cli.ts';
import { configWithIdleQueues } from './project.ts';

/** Reads the plan of a config that runs `code` while it loads. */
function load(code: string, loadTimeout?: Duration, emit = (_: DevEvent) => {}) {
  // The spaces in the path are part of the test.
  const folder = mkdtempSync(join(tmpdir(), 'lanekeeper worker '));
  const config = join(folder, 'a config.mjs');
  writeFileSync(config, `${code}\n${configWithIdleQueues('own')}`);
  const env = { ...process.env, ...compileCacheEnv };
  return readPlan({ config, env, loadTimeout, emit, onImport() {} }).finally(() =>
    rmSync(folder, { recursive: true }),
  );
}

describe('a process with the project’s code', () => {
  it.each([
    ['throw Object.create(null);', '[Object: null prototype] {}'],
    ['process.exit(3);', 'the process that loads your config ended with code 3'],
  ])('reports a config that runs %s', async (code, message) => {
    await expect(load(code)).rejects.toThrow(message);
  });

  it.each([
    ['log', 'stdout'],
    ['error', 'stderr'],
  ] as const)('shows control characters in console.%s as text', async (method, stream) => {
    const events: DevEvent[] = [];

    await load(
      `console.${method}(${JSON.stringify('é\tb\u001b[2K\u009b\nc')});`,
      undefined,
      (event) => events.push(event),
    );

    await expect
      .poll(() => events, { timeout: 5_000 })
      .toEqual(['é\tb\\u001b[2K\\u009b', 'c'].map((line) => ({ kind: 'output', stream, line })));
  });

  it('starts although the config calls process.send', async () => {
    const code = `for (const message of [null, 0, 'ready', [], { kind: 'failed' }]) process.send(message);`;

    expect(await load(code)).toMatchObject({ queues: [{ name: 'own' }, { name: 'wake-ups' }] });
  });

  it('gives up if the config never finishes loading', async () => {
    await expect(load('for (;;);', seconds(2))).rejects.toThrow(
      'your config did not load within 2 s',
    );
  });
});
