/*
 * A mutant runs without a type check. Suppose that its replacement uses a variable or a field that has since been
 * renamed. The mutant then throws a ReferenceError or reads `undefined`, some test fails, and the mutant counts as
 * caught, although the bug that it stands for was never tried. So we let the compiler look for such names.
 */

import { resolve } from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { readCompilerOptions } from '../support/compiler-options.ts';
import { allMutants } from './all-mutants.ts';
import { applyEdits } from './mutant-edits.ts';

/** The compiler's errors for a variable or a property that doesn't exist. Mutants may have other type errors. */
const unknownNameCodes = [2304, 2339, 2353, 2551, 2552, 2561, 18004];

/** Compiles each changed file as a copy beside its original, so that all mutants can share one program. */
function findUnknownNames(mutants: typeof allMutants): readonly string[] {
  const copies = new Map<string, { readonly name: string; readonly source: string }>();
  for (const [name, edits] of mutants)
    for (const [file, source] of applyEdits(edits))
      copies.set(resolve(file.replace(/\.ts$/, `.mutant-${copies.size}.ts`)), { name, source });

  const options = readCompilerOptions();
  const host = ts.createCompilerHost(options);
  host.readFile = (path) => copies.get(resolve(path))?.source ?? ts.sys.readFile(path);
  const program = ts.createProgram([...copies.keys()], options, host);

  return [...copies].flatMap(([path, { name }]) =>
    program
      .getSemanticDiagnostics(program.getSourceFile(path))
      .filter(({ code }) => unknownNameCodes.includes(code))
      .map(({ messageText }) => `${name}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`),
  );
}

describe('a mutant', () => {
  it('uses only names that exist', () => {
    expect(findUnknownNames(allMutants)).toEqual([]);
  });

  it.each([
    ['a variable', 'void ticket;', "Cannot find name 'ticket'"],
    ['a field that it reads', 'void job.turn;', "Property 'turn' does not exist"],
    ['a field that it writes', 'queue({ ...job, turn: 1 });', "'turn' does not exist"],
  ])('is reported if it has the old name of %s', (_case, statement, message) => {
    const find = 'const { startAt, limit, slot } = job;';
    const edit = { file: 'lib/jobs/transitions.ts', find, replace: statement + find };

    expect(findUnknownNames([['outdated', [edit]]])).toEqual([expect.stringContaining(message)]);
  });
});
