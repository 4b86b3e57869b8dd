// These tests run our scripts in a folder that has none of the programs behind them. If a script began its real work,
// it would fail there with an error, instead of starting an emulator or running this suite again.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { scripts } from '../../../scripts/choices.ts';
import { minSeedsForCoverage } from '../../proofs/simulation/coverage.ts';

/** These scripts only name a program that answers `--help` itself. */
const aliases = ['lanekeeper', 'orders', 'test', 'lint', 'fix'];
/** npm runs these scripts during `npm install`, `npm pack` and `npm version`, and passes them no arguments. */
const hooks = ['prepare', 'prepack', 'version'];

const ownScripts = Object.keys(JSON.parse(readFileSync('package.json', 'utf8')).scripts).filter(
  (name) => !aliases.includes(name) && !hooks.includes(name),
);
const choices = Object.entries(scripts).flatMap(([name, script]) =>
  Object.keys(script.choices).map((choice) => [name, choice] as const),
);

let folder: string;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'help-'));
  for (const path of ['package.json', '.ci/run']) cpSync(path, join(folder, path));
  mkdirSync(join(folder, 'scripts'));
  symlinkSync(resolve('scripts/choose.ts'), join(folder, 'scripts/choose.ts'));
});

afterAll(() => rmSync(folder, { recursive: true }));

describe.each(['--help', '-h'])('%s prints a usage instead of starting the work', (flag) => {
  it.each(ownScripts)('of npm run %s', (name) => {
    expectUsage(`npm run ${name}`, run('npm', 'run', '--silent', name, '--', flag));
  });

  it.each(choices)('of npm run %s -- %s', (name, choice) => {
    expectUsage(`npm run ${name} -- ${choice}`, choose(name, choice, flag));
  });

  it('of a script that has other arguments too', () => {
    expectUsage('npm run test:aws', choose('test:aws', 'clean', flag));
  });

  it('of .ci/run', () => {
    expectUsage('.ci/run', run('.ci/run', flag));
  });
});

describe('the usage of the simulation', () => {
  it('gives the real default number of seeds', () => {
    const { stdout } = choose('simulate', 'faults', '--help');

    expect(stdout).toContain(`(default ${minSeedsForCoverage}). With ${minSeedsForCoverage} or`);
  });
});

function expectUsage(command: string, { status, stdout, stderr }: ReturnType<typeof run>): void {
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(stdout).toMatch(new RegExp(`^Usage: ${command}\\s`));
  expect(stdout.split('\n').length).toBeLessThan(25);
}

function choose(...args: string[]) {
  return run(process.execPath, 'scripts/choose.ts', ...args);
}

function run(program: string, ...args: string[]) {
  return spawnSync(program, args, { cwd: folder, encoding: 'utf8', timeout: 60_000 });
}
