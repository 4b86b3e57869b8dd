// Finds the result kinds and guards in the source of lib/, so that no list of them has to be maintained by hand.
// This file must not import from lib/, because a module that is already loaded can't be instrumented.
import { globSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

const folders = ['core/failures', 'core/invocation', 'core/ports', 'batch', 'jobs', 'queues'];

const conditionKinds = ['absent', 'present', 'equals', 'less', 'at-most', 'greater', 'any'];
const writeKinds = ['put', 'update', 'delete', 'check'];

/**
 * Rewrites modules as they load, so that they count each result that they create. Returns the live counters, with
 * names such as `result jobs/handler/claim claimed`.
 */
export function instrumentResults(): Map<string, number> {
  const counts = new Map<string, number>();
  function countResult(name: string): void {
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  Object.assign(globalThis, { countResult });

  const filesByUrl = new Map(listSourceFiles().map((file) => [pathToFileURL(file).href, file]));
  registerHooks({
    load(url, context, nextLoad) {
      const module = nextLoad(url, context);
      const file = filesByUrl.get(url);
      return file ? { ...module, source: insertCounters(file, String(module.source)) } : module;
    },
  });
  return counts;
}

/** Turns `kind: 'done'` into `kind: (countResult('…'), 'done')`. It starts at the end, so the offsets stay valid. */
function insertCounters(file: string, source: string): string {
  let code = source;
  for (const { name, pos, end } of findResults(file).toSorted((a, b) => b.pos - a.pos))
    code = `${code.slice(0, pos)}(countResult('${name}'),${code.slice(pos, end)})${code.slice(end)}`;
  return code;
}

/** Returns the name of the counter for each guard and each result kind. */
export function listSourceCounters(): readonly string[] {
  const files = listSourceFiles();
  const guards = files.flatMap((file) => findPropertyValues(file, 'guard'));
  const results = files.flatMap(findResults);
  return [
    ...new Set([...guards.map(({ text }) => `guard ${text}`), ...results.map(({ name }) => name)]),
  ];
}

function listSourceFiles(): readonly string[] {
  return folders.flatMap((folder) => {
    const files = globSync(`lib/${folder}/**/*.ts`);
    if (files.length === 0) throw new Error(`lib/${folder} has no source files. Was it renamed?`);
    return files;
  });
}

/** Every object literal with a `kind` counts as a result, except for conditions and writes. */
function findResults(file: string) {
  const module = file.slice('lib/'.length, -'.ts'.length).replaceAll('\\', '/');
  return findPropertyValues(file, 'kind')
    .filter(({ text }) => !conditionKinds.includes(text) && !writeKinds.includes(text))
    .map(({ text, pos, end }) => ({ name: `result ${module} ${text}`, pos, end }));
}

/** Finds the strings that the object literals of a file assign to this property. */
function findPropertyValues(file: string, property: string): readonly ts.StringLiteral[] {
  const values: ts.StringLiteral[] = [];
  function visit(node: ts.Node): void {
    if (ts.isPropertyAssignment(node) && ts.isIdentifier(node.name) && node.name.text === property)
      values.push(...findStrings(node.initializer));
    ts.forEachChild(node, visit);
  }
  visit(ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.ES2023));
  return values;
}

function findStrings(value: ts.Expression): readonly ts.StringLiteral[] {
  if (ts.isStringLiteral(value)) return [value];
  if (ts.isAsExpression(value) || ts.isParenthesizedExpression(value))
    return findStrings(value.expression);
  if (ts.isConditionalExpression(value))
    return [value.whenTrue, value.whenFalse].flatMap(findStrings);
  return [];
}
