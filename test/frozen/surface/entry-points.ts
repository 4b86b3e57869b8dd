// Collects the exports of the entry points in package.json, their types, and the versions that they need.

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import ts from 'typescript';
import { memoize } from '../../infra/stacks.ts';
import { createShapeReader, type Roots, type Shape } from './shapes.ts';
import { fact } from './surface-file.ts';

interface EntryPoint {
  /** What users import, such as `lanekeeper/aws`. */
  readonly name: string;
  readonly file: string;
  /** The exported symbols by their public names, with re-exports resolved. */
  readonly exports: readonly (readonly [string, ts.Symbol])[];
}

const getApi = memoize(() => {
  const files = listEntryFiles();
  const program = createProgram([...files.values()]);
  const checker = program.getTypeChecker();
  const resolveAlias = (symbol: ts.Symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const entryPoints = [...files].map(([name, file]): EntryPoint => {
    const source = program.getSourceFile(file);
    const module = source && checker.getSymbolAtLocation(source);
    const symbols = module ? checker.getExportsOfModule(module) : [];
    return { name, file, exports: symbols.map((symbol) => [symbol.name, resolveAlias(symbol)]) };
  });
  return { checker, entryPoints };
});

/** Values come from importing the module, because `export type` can hide a value that the compiler still finds. */
export async function collectExports(): Promise<string[]> {
  const facts: string[] = [];
  for (const { name, file, exports } of getApi().entryPoints) {
    for (const value of Object.keys(await import(file))) facts.push(fact(name, value));
    for (const [type, { flags }] of exports)
      if (flags & ts.SymbolFlags.Type) facts.push(fact(`${name} types`, type));
  }
  return facts;
}

export function collectSupportedVersions(): string[] {
  const { engines, peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  const ranges: Record<string, string> = { ...engines, ...peerDependencies };
  // Each alternative of a range is a fact of its own, so that support for a new major version is an addition.
  return Object.entries(ranges).flatMap(([name, range]) =>
    range.split(' || ').map((versions) => fact(name, versions)),
  );
}

export function readExportedShapes(): Roots {
  const { checker, entryPoints } = getApi();
  const readShape = createShapeReader(checker);
  const roots = new Map<string, Shape>();
  for (const [name, symbol] of entryPoints.flatMap(({ exports }) => exports)) {
    const [declared, value] = [
      checker.getDeclaredTypeOfSymbol(symbol),
      checker.getTypeOfSymbol(symbol),
    ];
    const isClass = symbol.flags & ts.SymbolFlags.Class;
    roots.set(name, readShape(isClass ? [declared] : [declared, value]));
    if (isClass) roots.set(`class ${name}`, readShape([value]));
  }
  return roots;
}

function listEntryFiles(): ReadonlyMap<string, string> {
  const exports: Record<string, Record<string, string>> = JSON.parse(
    readFileSync('package.json', 'utf8'),
  ).exports;
  const files = new Map<string, string>();
  for (const [subpath, conditions] of Object.entries(exports)) {
    const file = conditions['lanekeeper-source'];
    if (file === undefined || subpath === './dev-client') continue;
    files.set(subpath.replace('.', 'lanekeeper'), resolve(file));
  }
  return files;
}

/** Follows only relative imports, because the types of CDK and the AWS SDK take many seconds to load. */
function createProgram(files: readonly string[]): ts.Program {
  const options: ts.CompilerOptions = {
    strict: true,
    module: ts.ModuleKind.Preserve,
    target: ts.ScriptTarget.ESNext,
    lib: ['lib.esnext.d.ts'],
    types: [],
  };
  const host = ts.createCompilerHost(options);
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  host.resolveModuleNameLiterals = (literals, importer) =>
    literals.map(({ text }) => ({
      resolvedModule: text.startsWith('.')
        ? { resolvedFileName: resolve(dirname(importer), text), extension: ts.Extension.Ts }
        : undefined,
    }));
  return ts.createProgram(files, options, host);
}
