// Collects the error codes and environment variables from the strings in lib/, in whichever file they are. Only those
// that a page or a docstring names are public. A frozen one stays public, even if the docs no longer name it.

import { globSync, readFileSync } from 'node:fs';
import { memoize } from '../../infra/stacks.ts';
import { pages } from '../../project/docs/pages.ts';
import { fact, splitFact } from './surface-file.ts';

const comments = /^\s*\/\*.*?\*\/|^\s*\/\/[^\n]*/gms;

const readSources = memoize(() => {
  const lib = readAll(globSync('lib/**/*.ts'));
  const docstrings = lib.match(/\/\*\*.*?\*\//gs)?.join('\n');
  return { code: lib.replaceAll(comments, ''), docs: readAll(pages) + docstrings };
});

export function collectErrorCodes(frozen: readonly string[]): string[] {
  const { code, docs } = readSources();
  const documented = findAll(docs, /[`'"]([a-z]+(?:-[a-z]+)*)(?=[`'":])/g);
  const created = findAll(
    code,
    /(?:\b(?:fatal|permanent|transient|unavailable|\w*Failure)\(|\bcode:)\s*'([a-z-]+)'/g,
  );
  // Some codes reach their error through a variable or a helper function. Lists and comparisons only read a code.
  const passed = findAll(code, /(?:[(:?]| =>?|return|\b(?<!isFailure\()\w+,)\s*'([a-z-]+)'/g);
  // A docstring lists its codes after the word "Failure", on one line or on several.
  const lists = docs.match(/Failure(?:[\s*,]|or |`[a-z-]+`)+/g) ?? [];
  const listed = findAll(lists.join(), /`([a-z-]+)`/g);
  const thrown = [...passed].filter((each) => listed.has(each));
  return [
    ...[...created].filter((each) => documented.has(each)),
    ...thrown,
    ...listItems(frozen).filter((each) => passed.has(each)),
  ].map((each) => fact('Failure.code', each));
}

export function collectVariables(frozen: readonly string[]): string[] {
  const { code } = readSources();
  const documented = findAll(readAll(pages), /(LANEKEEPER_\w+)/g);
  // A name in the middle of a string is part of a message, and doesn't show that the variable is used.
  const used = findAll(code, /(?:'|env\.)(LANEKEEPER_\w+)(?![\w ])/g);
  return [...used]
    .filter((name) => documented.has(name) || listItems(frozen).includes(name))
    .map((name) => fact('process.env', name));
}

const listItems = (facts: readonly string[]): string[] => facts.map((each) => splitFact(each)[1]);

function readAll(paths: readonly string[]): string {
  return paths.map((path) => readFileSync(path, 'utf8')).join('\n');
}

function findAll(text: string, pattern: RegExp): ReadonlySet<string> {
  return new Set([...text.matchAll(pattern)].map(([, match = '']) => match));
}
