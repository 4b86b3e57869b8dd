import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { readCompilerOptions } from '../../support/compiler-options.ts';
import { listFiles, pages } from './pages.ts';

/** A TypeScript example from a page or a docstring. */
interface Snippet {
  readonly file: string;
  /** The line of the file at which the code starts. */
  readonly line: number;
  readonly code: string;
  /** Declarations that are compiled in front of the code. */
  readonly prefix: string;
}

const sources = listFiles('lib', '.ts');

const getLineNumber = (text: string, offset: number): number =>
  text.slice(0, offset).split('\n').length;

const pageSnippets: readonly Snippet[] = pages.flatMap((file) => {
  const text = readFileSync(file, 'utf8');
  return [...text.matchAll(/^```ts\n([\s\S]*?)^```/gm)].map(({ 1: code = '', index }) => ({
    file,
    line: getLineNumber(text, index) + 1,
    code,
    prefix: '',
  }));
});

/** The names that examples in docstrings may use without declaring them. */
const preamble = `
import * as z from 'zod';
import * as lk from 'lanekeeper';
import { simulate, startLocal } from 'lanekeeper/local';
import { Logger } from '@aws-lambda-powertools/logger';
import { Metrics } from '@aws-lambda-powertools/metrics';
import { combineObservers, correlationReplacer, getCorrelation, logObserver, metricsObserver } from 'lanekeeper/telemetry';
import { tracingObserver } from 'lanekeeper/opentelemetry';
const { allowSchedules, createJobs, defineJob, fifoHandler, hours, tenantAction } = lk;
const { deltaProjection, defineConsumer, httpFailure, snapshotProjection, streamHandler } = lk;
declare const createHandler: typeof import('lanekeeper/aws').createHandler;
declare const backend: lk.Backend;
declare const shopId: string, webhookId: string;
declare const board: lk.Projection<lk.EventOf<typeof exportJob>>;
declare const onAws: (settings?: { readonly observe: lk.Observer }) => lk.Backend;
declare const pino: (settings: { readonly mixin: () => object }) => object;
const Order = z.object({ id: z.string() });
declare const ship: (order: { id: string }, options: { idempotencyKey: string }) => Promise<void>;
declare const prisma: import('@prisma/client').PrismaClient;
declare const database: import('lanekeeper/postgres').Postgres;
declare const stack: import('aws-cdk-lib').Stack;
declare const alarmTopic: import('aws-cdk-lib/aws-sns').ITopic;
declare const shop: import('aws-cdk-lib').aws_lambda.Function;
declare const exportJob: lk.Job<'export', { dataset: string }, { rows: number }>;
`;
const greet = `
const greet = defineJob({ name: 'greet', input: z.object({ name: z.string() }), run: async () => {} });
`;
const jobs = 'declare const jobs: lk.JobClient;\n';

const docstringSnippets: readonly Snippet[] = sources.flatMap((file) => {
  const text = readFileSync(file, 'utf8');
  return [...text.matchAll(/@example\n((?: *\* ?.*\n)+?) *\*\//g)].map(
    ({ 1: lines = '', index }) => {
      const code = lines.replaceAll(/^ *\* ?/gm, '');
      const missing = Object.entries({ greet, jobs }).filter(
        ([name]) => !code.includes(`const ${name}`),
      );
      const prefix = preamble + missing.map(([, declaration]) => declaration).join('');
      return { file, line: getLineNumber(text, index) + 1, code, prefix };
    },
  );
});

/** Places a snippet in the starter project if its first line names a file, and otherwise in the repository's root. */
const choosePath = ({ code }: Snippet, i: number): string => {
  const [, file] = /^\/\/ (\S+\.m?ts)\n/.exec(code) ?? [];
  return file === undefined ? resolve(`snippet-${i}.ts`) : resolve('lib/tools/starter', file);
};

/** Type-checks all snippets in one run of the compiler, and returns the errors. */
function typeCheck(snippets: readonly Snippet[]): readonly string[] {
  const files = new Map(snippets.map((snippet, i) => [choosePath(snippet, i), snippet] as const));
  const options = readCompilerOptions();
  const relaxed = { ...options, noUnusedLocals: false, noUnusedParameters: false };
  const host = ts.createCompilerHost(relaxed);
  const { readFile, fileExists, directoryExists } = host;
  const folders = new Set([...files.keys()].map(dirname));
  host.readFile = (name) => {
    const snippet = files.get(name);
    return snippet === undefined ? readFile(name) : `${snippet.prefix}${snippet.code}`;
  };
  host.fileExists = (name) => files.has(name) || fileExists(name);
  host.directoryExists = (name) => folders.has(name) || (directoryExists?.(name) ?? true);
  const program = ts.createProgram([...files.keys()], relaxed, host);
  return [...files].flatMap(([name, snippet]) =>
    ts
      .getPreEmitDiagnostics(program, program.getSourceFile(name))
      .map((diagnostic) => formatError(diagnostic, snippet)),
  );
}

/** Formats an error with its line in the original page or source file. */
function formatError({ start, messageText }: ts.Diagnostic, snippet: Snippet): string {
  const { file, line, prefix, code } = snippet;
  const prefixLines = getLineNumber(prefix, prefix.length);
  const errorLine = line + getLineNumber(`${prefix}${code}`, start ?? 0) - prefixLines;
  return `${file}:${errorLine}: ${ts.flattenDiagnosticMessageText(messageText, '\n')}`;
}

const invalidSnippet: Snippet = {
  file: 'nowhere.md',
  line: 7,
  code: "import { seconds } from 'lanekeeper';\nconst a: string = seconds(1);\n",
  prefix: preamble,
};

/** The examples also import packages that this repository doesn't install, whose types are therefore not checked. */
const foreignPackages: Snippet = {
  file: 'nowhere.md',
  line: 1,
  code: "// foreign.d.ts\ndeclare module '@middy/secrets-manager'; declare module '@sentry/aws-serverless'; declare module 'sharp';",
  prefix: '',
};

/** A block that starts like this quotes a part of a file, which is compiled where it is. */
const quotation = /^\/\/ From (\S+)\n/;

it('a quotation is a part of its file', () => {
  const dedent = (text: string) => text.replaceAll(/^ +/gm, '');
  const quotations = pageSnippets.filter(({ code }) => quotation.test(code));

  expect(quotations).not.toEqual([]);
  for (const { code } of quotations) {
    const [, file = '', text = ''] = code.split(quotation);
    expect(dedent(readFileSync(file, 'utf8'))).toContain(dedent(text));
  }
});

describe('an example', () => {
  const wholeSnippets = pageSnippets.filter(({ code }) => !quotation.test(code));
  const errors = typeCheck([
    ...wholeSnippets,
    ...docstringSnippets,
    foreignPackages,
    invalidSnippet,
  ]);

  it('in a page or a docstring compiles', () => {
    expect(errors.filter((error) => !error.startsWith('nowhere.md'))).toEqual([]);
  });

  it('with a type error is reported with its line', () => {
    expect(errors).toContainEqual(expect.stringMatching(/^nowhere\.md:8: Type '/));
  });

  it('has at most 100 characters in a line, which fit into the column of the site', () => {
    const longLines = [...pageSnippets, ...docstringSnippets].flatMap(({ file, line, code }) =>
      code.split('\n').flatMap((text, i) => (text.length > 100 ? [`${file}:${line + i}`] : [])),
    );

    expect(longLines).toEqual([]);
  });

  it('is extracted from every code block and every @example tag', () => {
    const tags = sources.flatMap((file) => [
      ...readFileSync(file, 'utf8').matchAll(/^ *\* @example\b/gm),
    ]);
    const fences = pages.flatMap((file) => [
      ...readFileSync(file, 'utf8').matchAll(/^[ >]*```(ts|typescript|js|javascript)\b/gm),
    ]);

    expect(pageSnippets.length).toBeGreaterThanOrEqual(3);
    expect(pageSnippets, 'a block must start with ```ts, outside lists and callouts').toHaveLength(
      fences.length,
    );
    expect(docstringSnippets.length).toBeGreaterThanOrEqual(4);
    expect(docstringSnippets).toHaveLength(tags.length);
  });
});
