import { expect, it } from 'vitest';
import { spawnCli } from '../../support/cli.ts';

function runOnNode(version: string) {
  const setVersion = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(setVersion)}` };
  return spawnCli(['--version'], { env }).result;
}

it.each(['22.16', '25.9'])('refuses to run on Node.js %s', async (version) => {
  expect(await runOnNode(`${version}.0`)).toEqual({
    code: 1,
    stdout: '',
    stderr: `lanekeeper needs Node.js 26 or later, but this is ${version}.0\n`,
  });
});

it.each(['26.0', '27.0'])('runs on Node.js %s', async (version) => {
  expect(await runOnNode(`${version}.0`)).toMatchObject({ code: 0, stderr: '' });
});
