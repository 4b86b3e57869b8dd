import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import { describe, expect, it } from 'vitest';
import { applyEdits, type Edit } from '../mutant-edits.ts';
import { listEdits, mutants } from './mutants.ts';

const testFiles = ['semaphores', 'reconcile', 'children', 'debounce'];

/** Bundles the tests of the races with a changed copy of `lib/`, and returns them by their names. */
async function loadRaces(edits: readonly Edit[]) {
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

function createMutation(edits: readonly Edit[]): Plugin {
  const sources = new Map([...applyEdits(edits)].map(([file, source]) => [resolve(file), source]));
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
    async (_rule, mutant) => {
      const races = await loadRaces(listEdits(mutant));

      await expect(races.get(mutant.test)?.()).rejects.toMatchObject({ name: 'AssertionError' });
    },
  );
});
