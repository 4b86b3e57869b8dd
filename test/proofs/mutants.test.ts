import { describe, expect, it } from 'vitest';
import { allMutants } from './all-mutants.ts';
import { applyEdits } from './mutant-edits.ts';

describe('a mutant', () => {
  it.each(allMutants)('still applies to the code: %s', (_name, edits) => {
    expect(applyEdits(edits).size).toBeGreaterThan(0);
  });

  it.each([
    ['is gone', 'readLine(', 'found it 0 times'],
    ['occurs more than once', 'export ', /found it \d\d+ times/],
  ])('is refused if the text that it quotes %s', (_case, find, message) => {
    expect(() => applyEdits([{ file: 'lib/index.ts', find, replace: '' }])).toThrowError(message);
  });
});
