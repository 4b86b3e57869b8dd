import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { quoteForShell } from '../../../lib/tools/operations/format.ts';

describe('a backslash in a printed command', () => {
  it.each([
    ['a\\', String.raw`'a'\\''`],
    [String.raw`\'; ls #`, String.raw`''\\''\''; ls #'`],
    [String.raw`a\\b`, String.raw`'a'\\'\b'`],
    [String.raw`{"a":"\"b\""}`, String.raw`'{"a":"\"b\""}'`],
  ])('leaves the quotes only where fish would read it as an escape: %s', (word, quoted) => {
    expect(quoteForShell(word)).toBe(quoted);
    expect(execFileSync('sh', ['-c', `printf %s ${quoted}`], { encoding: 'utf8' })).toBe(word);
  });
});
