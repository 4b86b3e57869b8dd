import * as crypto from 'node:crypto';
import { readFileSync } from 'node:fs';
import * as util from 'node:util';
import { compileFunction } from 'node:vm';
import { transformSync } from 'esbuild';
import * as vitest from 'vitest';
import * as zod from 'zod';
import { exponentialBackoff } from '../../../lib/aws/sqs/exponential-backoff.ts';
import * as telemetry from '../../../lib/core/telemetry/index.ts';
import * as lanekeeper from '../../../lib/index.ts';
import * as local from '../../../lib/local/index.ts';
import { createHandlerOn } from '../../../lib/queues/create-handler.ts';
import { pages } from './pages.ts';

/** The code blocks that start with `// src/NAME`. Together they are one project, so they can import each other. */
export const examples = pages.flatMap((page) =>
  [...readFileSync(page, 'utf8').matchAll(/^```ts\n\/\/ src\/(\S+)\n([\s\S]*?)^```/gm)].map(
    ([, name = '', code = '']) => ({ name, code }),
  ),
);

/** The arguments of `String.replace`: only the first match in a file changes, unless `from` has the flag `g`. */
export type Edit = readonly [from: string | RegExp, to: string];

interface LoadOptions {
  /** What `onAws()` returns. */
  readonly backend?: lanekeeper.Backend;
  /** Applied in order to the example and to each example that it imports. */
  readonly edits?: readonly Edit[];
  /** Replaces imported packages. */
  readonly packages?: Readonly<Record<string, object>>;
}

/**
 * Runs an example and returns its exports. Each call runs it anew, as each Lambda environment would.
 * Throws if an edit matches in no file, because the test would then pass or fail on the unchanged example.
 */
export function loadExample<Exports>(name: string, options: LoadOptions = {}): Exports {
  const { edits = [] } = options;
  const unmatched = new Set(edits);
  const packages: Record<string, object> = {
    lanekeeper,
    'lanekeeper/aws': {
      createHandler: createHandlerOn,
      exponentialBackoff,
      onAws: () => options.backend,
    },
    'lanekeeper/local': local,
    'lanekeeper/telemetry': telemetry,
    'node:crypto': crypto,
    'node:util': util,
    vitest,
    zod,
    ...options.packages,
  };

  function applyIfMatching(code: string, edit: Edit): string {
    if (matches(code, edit)) unmatched.delete(edit);
    return code.replace(...edit);
  }

  function run(file: string): object {
    const source = examples.find((example) => example.name === file)?.code;
    if (source === undefined) throw new Error(`no page has an example src/${file}`);
    const edited = edits.reduce(applyIfMatching, source);
    const { code } = transformSync(edited, { loader: 'ts', format: 'cjs' });
    const module = { exports: {} };
    const load = (path: string) => packages[path] ?? run(path.replace('./', ''));
    compileFunction(code, ['module', 'require'], { filename: `src/${file}` })(module, load);
    return module.exports;
  }

  const exported = run(name);
  const [miss] = unmatched;
  if (miss) throw new Error(`neither src/${name} nor an example that it imports has: ${miss[0]}`);
  return exported as Exports;
}

/** Edits code from a page that is not loaded as an example, such as a command. Throws if the edit does not match. */
export function applyEdit(code: string, edit: Edit): string {
  if (!matches(code, edit)) throw new Error(`found no ${edit[0]} in: ${code}`);
  return code.replace(...edit);
}

const matches = (code: string, [from]: Edit): boolean =>
  typeof from === 'string' ? code.includes(from) : code.search(from) >= 0;

/** A status, a whole response, an error of `fetch`, or a wait that ends only when the request is aborted. */
export type Reply = number | Response | Error | ((signal: AbortSignal) => Promise<void>);

/** Hangs on the local clock, which would otherwise wait in real time for each request. */
export const hang =
  (getLocal: () => Pick<local.LocalEnvironment, 'clock'>): Reply =>
  (signal) =>
    getLocal().clock.sleep(lanekeeper.days(1), signal);

export const connectionRefused = new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED' } });

/** Makes `fetch` give these replies during one test, and 200 after them. Returns the growing list of requests. */
export function fakeServer(...replies: readonly Reply[]) {
  const requests: { id: string | undefined; key: string | null; body: unknown }[] = [];
  serve(async (url, init = {}) => {
    const { headers, body, signal } = init;
    if (!signal) throw new Error(`the request to ${url} has no signal`);
    const reply = replies[requests.length] ?? 200;
    const key = new Headers(headers).get('idempotency-key');
    requests.push({ id: String(url).split('/').at(-1), key, body });
    if (reply instanceof Error) throw reply;
    if (typeof reply === 'function') {
      await reply(signal);
      throw signal.reason;
    }
    return typeof reply === 'number' ? new Response('', { status: reply }) : reply;
  });
  return requests;
}

/** Answers `fetch` during one test. */
export function serve(answer: typeof fetch): void {
  const spy = vitest.vi.spyOn(globalThis, 'fetch').mockImplementation(answer);
  vitest.onTestFinished(() => spy.mockRestore());
}

export const repeat = <T>(value: T, times: number): T[] =>
  Array.from({ length: times }, () => value);
