import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';

/** The parts of `lib/` in order. Each may import only the parts before it. */
const layers = [
  'core',
  'ports',
  'telemetry',
  'opentelemetry',
  'invocation',
  'store',
  'batch',
  'streams',
  'tables',
  'definitions',
  'queue',
  'jobs',
  'outbox',
  'timer',
  'consumers',
  'postgres',
  'config',
  'index.ts',
  'backend',
  'dev-client',
  'aws',
  'worker',
  'plan',
  'infra',
  'local',
  'operations',
  'dev',
  'console',
  'cli',
].map((name) => `lib/${name}`);

/** `uses` lists jobs, so these parts may name the types of `lib/jobs`. They get its code from the jobs that they are given. */
const usersOfJobTypes = ['lib/tables', 'lib/definitions', 'lib/queue'];

/** The files that folders outside `lib/` may import by path. For everything else they use the package, as users do. */
const allowedPaths: Readonly<Record<string, readonly string[]>> = {
  functions: [],
  starter: [],
  infra: ['functions'],
  scripts: [
    'functions',
    'lib/cli/progress.ts',
    'lib/cli/commands.ts',
    'lib/console/bundle-page.ts',
  ],
  bench: ['bench/peers', 'lib', 'scripts', 'test'],
  'bench/peers': [],
};

/** The parts of `lib/` that may import each package. A name that ends in `:` or `/` is a prefix. */
const allowedPackages: Readonly<Record<string, readonly string[]>> = {
  'node:crypto': ['core', 'aws', 'local'],
  'node:events': ['worker'],
  'node:http': ['aws'],
  'node:stream': ['aws'],
  'node:util': ['local'],
  'node:async_hooks': ['telemetry', 'jobs', 'local'],
  'node:worker_threads': ['local'],
  'node:v8': ['jobs'],
  'node:': ['dev-client', 'plan', 'infra', 'dev', 'console', 'cli'],
  'aws-lambda': [
    'infra',
    'ports',
    'worker',
    'invocation',
    'batch',
    'streams',
    'queue',
    'jobs',
    'timer',
    'outbox',
    'consumers',
    'operations',
    'aws',
    'local',
    'dev',
    'console',
    'infra',
  ],
  '@aws-sdk/': ['aws'],
  '@smithy/': ['aws'],
  '@opentelemetry/api': ['opentelemetry'],
  'aws-cdk-lib': ['infra'],
  constructs: ['infra'],
  esbuild: ['plan', 'console'],
  croner: ['timer'],
  canonicalize: ['core'],
  ulid: ['aws', 'local'],
  'pure-rand': ['local'],
  preact: ['console'],
  'preact-iso': ['console'],
  'lucide-preact': ['console'],
  devalue: ['dev-client'],
  hono: ['dev', 'console'],
  '@hono/': ['dev', 'console'],
  valibot: ['dev', 'console'],
  'p-limit': ['dev'],
  chokidar: ['dev'],
};

/** Imports that these folders must not have: the sample runs on AWS, and benchmark peers run without lanekeeper. */
const forbiddenPackages: Readonly<Record<string, readonly string[]>> = {
  functions: [
    'lanekeeper/local',
    'lanekeeper/infra',
    '@aws-sdk/client-dynamodb',
    '@aws-sdk/client-s3',
    '@aws-sdk/client-sqs',
  ],
  'bench/peers': ['lanekeeper'],
};

const sourceFiles = globSync('*/**/*.{ts,tsx}', {
  exclude: ['**/node_modules', 'cdk.out', 'coverage', 'dist', 'reports', 'test'],
}).map((path) => ({ path, text: readFileSync(path, 'utf8') }));

describe('imports', () => {
  it('follow the order of the folders and the list of allowed packages', () => {
    expect(sourceFiles.length).toBeGreaterThan(200);
    expect(sourceFiles.flatMap(({ path, text }) => findForbiddenImports(path, text))).toEqual([]);
  });

  it.each([
    ['lib/batch/x.ts', "import { a } from '../queue/inbox.ts';"],
    ['lib/core/x.ts', "import type { a } from '../ports/store.ts';"],
    ['lib/queue/x.ts', "import { a } from '../jobs/client.ts';"],
    ['lib/batch/x.ts', "import type { a } from '../jobs/client.ts';"],
    ['lib/jobs/x.ts', "export { a } from '../index.ts';"],
    ['lib/jobs/x.ts', "type A = import('../outbox/relay.ts').A;"],
    ['lib/jobs/x.ts', "const a = await import('node:fs');"],
    ['lib/queue/x.ts', "import { a } from '@aws-sdk/client-sqs';"],
    ['lib/local/x.ts', "import { a } from 'ulid-fork';"],
    ['lib/cli/x.ts', "import { a } from '../../test/a.ts';"],
    ['functions/export/x.ts', "import { a } from '../../lib/index.ts';"],
    ['functions/export/x.ts', "import { a } from 'lanekeeper/local';"],
    ['bench/peers/x.ts', "import { a } from 'lanekeeper';"],
    ['lib/unlisted/x.ts', ''],
    ['unlisted/x.ts', ''],
  ])('are refused in %s: %s', (path, text) => {
    expect(findForbiddenImports(path, text)).toHaveLength(1);
  });

  it('form no circle in lib/infra, not even those of types', () => {
    const constructs = sourceFiles.filter(({ path }) => path.startsWith('lib/infra/'));

    expect(findFilesInCircles(constructs)).toEqual([]);
  });

  it('are found to form a circle if two files name each other’s types', () => {
    const files = [
      { path: 'a.ts', text: "import type { B } from './b.ts';" },
      { path: 'b.ts', text: "import type { A } from './a.ts';" },
      { path: 'c.ts', text: "import { a } from './a.ts';" },
    ];

    expect(findFilesInCircles(files)).toEqual(['a.ts', 'b.ts']);
  });
});

describe('mutable state at module level', () => {
  it('does not exist in lib/', () => {
    const libraryFiles = sourceFiles.filter(({ path }) => path.startsWith('lib/'));

    expect(libraryFiles.flatMap(({ path, text }) => findMutableState(path, text))).toEqual([]);
  });

  it.each([
    'let a = 1;',
    'export let a: number;',
    'var a = 1;',
    'const a = new Map<string, number>();',
    'export const a: WeakMap<object, number> = new WeakMap();',
    'const a: string[] = [];',
    "const a = ['b'];",
    'const a: Record<string, number> = {};',
    'const a = { seen: new WeakSet() };',
    'export const a = { list: [1] };',
    'class A { static a = 1; }',
    'class A { static readonly a = new Set<string>(); }',
  ])('is detected in: %s', (text) => {
    expect(findMutableState('x.ts', text)).toHaveLength(1);
  });

  it.each([
    'const a: ReadonlySet<string> = new Set([1]);',
    "const a = ['b'] as const;",
    "const a: readonly string[] = ['b'];",
    "const a = { list: ['b'] } as const;",
    'const a = () => new Map();',
    'const a = { b: () => [1] };',
    'class A { static readonly a = 1; readonly b = new Set<string>(); }',
    'function f() { let a = 1; return a; }',
  ])('is not reported for: %s', (text) => {
    expect(findMutableState('x.ts', text)).toEqual([]);
  });
});

function findForbiddenImports(path: string, text: string): readonly string[] {
  const folder = [...layers, ...Object.keys(allowedPaths)].findLast((name) => isInside(path, name));
  if (folder === undefined) return [`${path} is in a folder that this test does not list`];
  const jobTypes = /^import type \{[^}]*\} from '\.\.\/jobs\/.*$/gm;
  return ts
    .preProcessFile(usersOfJobTypes.includes(folder) ? text.replace(jobTypes, '') : text)
    .importedFiles.map(({ fileName }) => fileName)
    .filter((name) =>
      name.startsWith('.')
        ? !mayImportFile(folder, join(dirname(path), name))
        : !mayImportPackage(folder, name),
    )
    .map((name) => `${path} imports ${name}`);
}

function mayImportFile(folder: string, file: string): boolean {
  const allowed = allowedPaths[folder] ?? layers.slice(0, layers.indexOf(folder));
  return [folder, ...allowed].some((parent) => isInside(file, parent));
}

function mayImportPackage(folder: string, name: string): boolean {
  if (!layers.includes(folder))
    return !forbiddenPackages[folder]?.some((parent) => isInside(name, parent));
  return Object.entries(allowedPackages).some(
    ([parent, parts]) => isInside(name, parent) && parts.includes(folder.replace('lib/', '')),
  );
}

function isInside(name: string, parent: string): boolean {
  return name === parent || name.startsWith(/[:/]$/.test(parent) ? parent : `${parent}/`);
}

/** Returns the files whose imports lead back to themselves. */
function findFilesInCircles(files: typeof sourceFiles): readonly string[] {
  const imports = new Map(
    files.map(({ path, text }) => [
      path,
      ts.preProcessFile(text).importedFiles.map(({ fileName }) => join(dirname(path), fileName)),
    ]),
  );
  return [...imports.keys()].filter((path) => {
    // A loop over a set also visits what is added meanwhile.
    const reached = new Set(imports.get(path));
    for (const file of reached) for (const next of imports.get(file) ?? []) reached.add(next);
    return reached.has(path);
  });
}

/** Lists the top-level variables and static fields of a file that can be reassigned or modified. */
function findMutableState(path: string, text: string): readonly string[] {
  const source = ts.createSourceFile(path, text, ts.ScriptTarget.ES2023);
  return source.statements.flatMap((statement) => {
    if (ts.isVariableStatement(statement)) return findMutableVariables(statement, source);
    return ts.isClassDeclaration(statement) ? findMutableStatics(statement, source) : [];
  });
}

function findMutableVariables(
  { declarationList }: ts.VariableStatement,
  source: ts.SourceFile,
): readonly string[] {
  const isConst = (declarationList.flags & ts.NodeFlags.Const) !== 0;
  return declarationList.declarations
    .filter((declaration) => !isConst || isMutable(declaration, source))
    .map(({ name }) => `${source.fileName}: ${name.getText(source)}`);
}

function findMutableStatics(
  declaration: ts.ClassDeclaration,
  source: ts.SourceFile,
): readonly string[] {
  const has = (member: ts.PropertyDeclaration, kind: ts.SyntaxKind) =>
    member.modifiers?.some((modifier) => modifier.kind === kind) ?? false;
  return declaration.members
    .filter(ts.isPropertyDeclaration)
    .filter((member) => has(member, ts.SyntaxKind.StaticKeyword))
    .filter((member) => !has(member, ts.SyntaxKind.ReadonlyKeyword) || isMutable(member, source))
    .map(({ name }) => `${source.fileName}: static ${name.getText(source)}`);
}

/** Arrays, collections and empty objects count as mutable unless their type is read-only. */
function isMutable(
  {
    initializer: value,
    type,
  }: { readonly initializer?: ts.Expression; readonly type?: ts.TypeNode },
  source: ts.SourceFile,
): boolean {
  if (value === undefined || /^readonly\b|^Readonly/.test(type?.getText(source) ?? ''))
    return false;
  if (ts.isObjectLiteralExpression(value) && value.properties.length === 0) return true;
  return createsCollection(value, source);
}

/** Searches an expression at any depth, but skips functions, which create a new value on each call. */
function createsCollection(node: ts.Node, source: ts.SourceFile): boolean {
  if (ts.isFunctionLike(node)) return false;
  if (ts.isAsExpression(node) && node.type.getText(source) === 'const') return false;
  if (ts.isArrayLiteralExpression(node)) return true;
  const className = ts.isNewExpression(node) ? node.expression.getText(source) : '';
  if (/^(Weak)?(Map|Set|Ref)$|^Array$/.test(className)) return true;
  return ts.forEachChild(node, (child) => createsCollection(child, source)) ?? false;
}
