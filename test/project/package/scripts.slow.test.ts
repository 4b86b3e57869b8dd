import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { scripts } from '../../../scripts/choices.ts';

const listScripts = (path: string) => Object.keys(JSON.parse(readFileSync(path, 'utf8')).scripts);
const scriptNames = listScripts('package.json');
const starterScriptNames = listScripts('lib/tools/starter/_package.json');

/** These files are about the project that `lanekeeper init` writes, which has scripts of its own. */
const aboutStarter = /\/(get-started|test-on-localstack|init|starter|ci)\./;

const choose = (...args: string[]) =>
  spawnSync(process.execPath, ['scripts/choose.ts', ...args], { encoding: 'utf8' });

describe('the npm scripts', () => {
  it('exist, with their choice, wherever a page, a comment or a message names one', () => {
    const paths = globSync(
      [
        '*.{md,ts}',
        '.ci/run',
        '.github/**/*.{md,yml}',
        '{bench,docs,functions,scripts,test}/**/*.{md,ts,yml}',
      ],
      { exclude: ['**/node_modules', 'docs/reference/api'] },
    );
    const mentions = paths.flatMap((path) =>
      [
        ...readFileSync(path, 'utf8').matchAll(
          /npm run (?:--silent )?(\w[\w:-]*)(?: -- ([a-z][\w-]*))?/g,
        ),
      ].map(([text, name = '', choice]) => ({ path, text, name, choice })),
    );

    expect(mentions.length).toBeGreaterThan(50);
    const missing = mentions
      .filter(({ path, name }) => !(aboutStarter.test(path) && starterScriptNames.includes(name)))
      .filter(({ name, choice }) => !canRun(name, choice));
    expect(missing).toEqual([]);
  });

  it('run in CI or in the weekly workflow, with every choice that ends by itself', () => {
    const commands = [
      readFileSync('scripts/test-all.ts', 'utf8').replaceAll("vitestStep('", 'test:suite -- '),
      readFileSync('.github/workflows/weekly.yml', 'utf8'),
      scripts['check']?.choices['pull-request']?.command,
    ].join('\n');

    const neverRun = Object.entries(scripts)
      .flatMap(([name, { choices }]) => Object.keys(choices).map((key) => `${name} -- ${key}`))
      .filter((command) => !commands.includes(command));

    // `npm test` runs the tests of `check -- surface`, without adding to the file.
    expect(neverRun).toEqual(['docs -- preview', 'check -- surface']);
  });
});

describe('a script with choices', () => {
  it.each([
    ['missing', [], /^Usage: npm run bench -- CHOICE/],
    ['unknown', ['warm'], /^There is no choice "warm"/],
  ])('prints them and fails if the choice is %s', (_, args, firstLine) => {
    const { status, stderr } = choose('bench', ...args);

    expect(status).toBe(1);
    expect(stderr).toMatch(firstLine);
    expect(stderr).toMatch(/^ {2}cold +the size of functions/m);
  });

  it('passes flags to its default choice, and exits as that does', () => {
    const { status, stderr } = choose('simulate', '--seeds', 'a few');

    expect(stderr).toContain('got "a few"');
    expect(status).toBe(2);
  });

  it.each(['INT', 'TERM'])('ends with SIG%s if that signal has ended its command', (name) => {
    // The script runs each command with `sh`, so we replace `sh` with a program that sends itself the signal.
    const folder = mkdtempSync(join(tmpdir(), 'choose-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, 'sh'), `#!/bin/sh\nkill -${name} $$\n`, { mode: 0o755 });

    const { signal } = spawnSync(process.execPath, ['scripts/choose.ts', 'simulate'], {
      env: { PATH: folder },
    });

    expect(signal).toBe(`SIG${name}`);
  });
});

function canRun(name: string, choice: string | undefined): boolean {
  const script = scripts[name];
  if (script === undefined) return scriptNames.includes(name);
  return choice === undefined || choice in script.choices;
}
