import { describe, expect, it } from 'vitest';
import { addFacts, listBrokenFacts, listNewFacts, parseSurface } from './surface-file.ts';

describe('the comparison with the frozen surface', () => {
  it('accepts an addition', () => {
    expect(listBrokenFacts(['x: a', 'x: b = 1'], ['x: a', 'x: b = 1', 'x: c'])).toEqual([]);
  });

  it('names a removed fact, and the new value of a changed one', () => {
    expect(listBrokenFacts(['x: a', 'x: b = 1'], ['x: ab', 'x: b = 10'])).toEqual([
      '"x: a" is gone',
      '"x: b = 1" is now "x: b = 10"',
    ]);
  });

  it('never takes a changed value for a new fact', () => {
    expect(listNewFacts(['x: a = 1'], ['x: a = 2', 'x: b', 'x: b'])).toEqual(['x: b']);
  });
});

describe('the text of the frozen surface', () => {
  const text = 'Introduction\n\n## Flags\n\nw | y: a, b\nx:\n  c = 1, 2\n';

  it('gives each item of a block to each of its owners', () => {
    expect(parseSurface(text).get('Flags')).toEqual([
      'w: a',
      'w: b',
      'y: a',
      'y: b',
      'x: c = 1, 2',
    ]);
  });

  it('gets new lines for new facts, and keeps every existing line', () => {
    expect(addFacts(text, 'Flags', ['x: d', 'a: e'])).toBe(
      'Introduction\n\n## Flags\n\na: e\nw | y: a, b\nx:\n  c = 1, 2\n  d\n',
    );
  });

  it('gets a new heading after the others', () => {
    expect(addFacts(text, 'Metrics', ['x: a'])).toBe(`${text}\n## Metrics\n\nx: a\n`);
  });

  it('loses no fact when long lists are wrapped', () => {
    const names = Array.from({ length: 40 }, (_, i) => `name-${i}`);
    const facts = names.flatMap((owner) => names.map((item) => `${owner}: ${item}`));

    const parsed = parseSurface(addFacts(text, 'Metrics', facts)).get('Metrics');

    expect(parsed?.toSorted()).toEqual(facts.toSorted());
  });
});
