import { resolve } from 'node:path';
import { createVitest } from 'vitest/node';
import type { ConditionSite } from './conditions.ts';

/** Runs the tests without each condition in turn, and returns those without which all tests pass. It changes no file. */
export async function findUntestedConditions(
  conditions: readonly ConditionSite[],
): Promise<readonly ConditionSite[]> {
  let removed: ConditionSite | undefined;
  const plugin = {
    name: 'remove-condition',
    enforce: 'pre' as const,
    transform: (code: string, id: string) =>
      removed !== undefined && id === resolve(removed.file)
        ? `${code.slice(0, removed.start)}...[]${code.slice(removed.end)}`
        : undefined,
  };
  const vitest = await createVitest(
    'test',
    { config: 'test/proofs/mutation/vitest.config.ts', watch: false, reporters: [{}] },
    { plugins: [plugin] },
  );
  const testFiles = await vitest.globTestSpecifications();

  async function testsPassWithout(condition: ConditionSite | undefined): Promise<boolean> {
    removed = condition;
    for (const { file } of conditions) vitest.invalidateFile(resolve(file));
    const { testModules, unhandledErrors } = await vitest.runTestSpecifications(testFiles);
    return unhandledErrors.length === 0 && testModules.every((module) => module.ok());
  }

  // Vitest sets the exit code when a test fails, but here the tests are meant to fail.
  const { exitCode } = process;
  try {
    const untested: ConditionSite[] = [];
    for (const condition of conditions)
      if (await testsPassWithout(condition)) untested.push(condition);
    if (!(await testsPassWithout(undefined)))
      throw new Error('the tests fail with all conditions too');
    return untested;
  } finally {
    await vitest.close();
    process.exitCode = exitCode;
  }
}
