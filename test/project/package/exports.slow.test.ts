import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { expect, it } from 'vitest';

const { exports: entryPoints } = JSON.parse(readFileSync('package.json', 'utf8'));
const files = Object.values(entryPoints).flatMap(
  (entry) => Object(entry)['lanekeeper-source'] ?? [],
);
const program = ts.createProgram(files, {
  module: ts.ModuleKind.NodeNext,
  noLib: true,
  noResolve: true,
  types: [],
});

/** Lists the values and the types that a file exports. */
function listExports(file: string): readonly string[] {
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (source === undefined || module === undefined) throw new Error(`${file} is not a module`);
  // The program doesn't follow imports, so it would miss these names.
  expect(source.text).not.toMatch(/^export (type )?\*/m);
  return checker.getExportsOfModule(module).map(({ name }) => name);
}

// Each name is one more to learn and to keep stable. A type that only appears in a signature needs no export.
it('exports at most 75 names from the root', () => {
  const names = listExports('./lib/index.ts');

  expect(names).toEqual(expect.arrayContaining(['defineJob', 'JobView']));
  expect(names.length).toBeLessThanOrEqual(75);
});

const postgres = './lib/postgres/index.ts';

it('exports at most 13 names for PostgreSQL, of which seven are adapters', () => {
  expect(listExports(postgres)).toContain('createPostgres');
  expect(listExports(postgres).length).toBeLessThanOrEqual(13);
});

it('exports at most 130 names from all other entry points together', () => {
  const names = files.filter((file) => file !== postgres).flatMap(listExports);

  expect(names).toEqual(expect.arrayContaining(['defineJob', 'Lanekeeper', 'tracingObserver']));
  expect(names.length).toBeLessThanOrEqual(130);
});
