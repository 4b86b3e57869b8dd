import { expect, it } from 'vitest';
import { spawnCli } from '../../support/cli.ts';

function runOnNode(version: string) {
  const setVersion = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(setVersion)}` };
  return spawnCli(['--version'], { env }).result;
}

it.each(['20.19', '22.15'])('refuses to run on Node.js %s', async (version) => {
  expect(await runOnNode(`${version}.0`)).toEqual({
    code: 1,
    stdout: '',
    stderr: `lanekeeper needs Node.js 22.16 or later, but this is ${version}\n`,
  });
});

it.each(['22.16', '24.0'])('runs on Node.js %s', async (version) => {
  expect(await runOnNode(`${version}.0`)).toMatchObject({ code: 0, stderr: '' });
});
