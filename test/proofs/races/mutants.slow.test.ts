import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { type Mutant, mutants } from './mutants.ts';

const testFiles = ['semaphores', 'reconcile', 'children'];

/** Bundles the tests of the races with a changed copy of `lib/`, and returns them by their names. */
async function loadRaces(edits: Mutant['edits']) {
  const { outputFiles } = await build({
    stdin: {
      contents: testFiles.map((name) => `import './${name}.test.ts';`).join(''),
      resolveDir: import.meta.dirname,
    },
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    packages: 'external',
    ignoreAnnotations: true,
    logLevel: 'silent',
    plugins: [createMutation(edits)],
  });
  const races = new Map<string, () => Promise<void>>();
  const vitest = {
    expect,
    describe: (_name: string, defineTests: () => void) => defineTests(),
    it: (name: string, test: () => Promise<void>) => races.set(name, test),
  };
  const load = (name: string) =>
    name === 'vitest' ? vitest : createRequire(import.meta.url)(name);
  compileFunction(outputFiles[0]?.text ?? '', ['require'])(load);
  return races;
}

function createMutation(edits: Mutant['edits']): Plugin {
  const sources = new Map<string, string>();
  for (const [file, find, replace] of edits) {
    const path = resolve('lib', file);
    const parts = (sources.get(path) ?? readFileSync(path, 'utf8')).split(find);
    if (parts.length !== 2)
      throw new Error(
        `expected "${find}" once in lib/${file}, but found it ${parts.length - 1} times. Update mutants.ts`,
      );
    sources.set(path, parts.join(replace));
  }
  return {
    name: 'mutation',
    setup(bundler) {
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const contents = sources.get(path);
        return contents === undefined ? undefined : { contents, loader: 'ts' };
      });
    },
  };
}

describe('the tests of races', () => {
  it('pass without a mutant, and each has one', async () => {
    const races = await loadRaces([]);

    for (const test of races.values()) await test();

    expect(new Set(races.keys())).toEqual(new Set(mutants.map(({ test }) => test)));
  });

  // Any other error than a failed assertion would only show that the mutant is broken.
  it.each(mutants.map((mutant) => [mutant.rule, mutant] as const))(
    'fail without the rule that %s',
    async (_rule, { test, edits }) => {
      const races = await loadRaces(edits);

      await expect(races.get(test)?.()).rejects.toMatchObject({ name: 'AssertionError' });
    },
  );
});
