import { readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { describe, expect, it } from 'vitest';

/** These tests do what `lanekeeper/local` doesn't offer. A guarantee may link to one only beside a public test. */
const internalTests = [
  'test/engine/outages.slow.test.ts', // stops the workers of one queue
  'test/engine/scale.slow.test.ts', // counts requests
  'test/model/projections.slow.test.ts', // chooses the order of all requests
  'test/outbox/publish.test.ts', // chooses the answer to each message that is sent
  'test/timer/schedules.test.ts', // runs two timers at once
];

const entryPoints = Object.values(JSON.parse(readFileSync('package.json', 'utf8')).exports).map(
  (entry) => normalize(Object(entry)['lanekeeper-source'] ?? ''),
);

const [, ...sections] = readFileSync('docs/guarantees.md', 'utf8').split(/^### /m);

describe('a guarantee', () => {
  it('links to a test', () => {
    expect(sections.length).toBeGreaterThan(10);
    expect(sections.filter((section) => listPublicTests(section).length === 0)).toEqual([]);
  });

  it('is tested through the public API, so that a redesign needs no new tests', () => {
    const tests = new Set(sections.flatMap(listPublicTests));

    expect([...tests].flatMap((test) => findInternalImports(test))).toEqual([]);
  });

  it.each(internalTests)('links to %s, which needs its exception', (test) => {
    expect(sections.join()).toContain(test);
    expect(findInternalImports(test)).not.toEqual([]);
  });
});

function listPublicTests(section: string): string[] {
  return [...section.matchAll(/\]\(\.\.\/(test\/\S+\.test\.ts)\)/g)]
    .map(([, path = '']) => path)
    .filter((path) => !internalTests.includes(path));
}

/** Lists what a file and its helpers import from `lib/`, other than the entry points of the package. */
function findInternalImports(file: string, visited = new Set<string>()): string[] {
  if (visited.has(file)) return [];
  visited.add(file);
  return [...readFileSync(file, 'utf8').matchAll(/(?:from |import[ (])'(\.[^']+)'/g)]
    .map(([, path = '']) => join(dirname(file), path))
    .filter((path) => !entryPoints.includes(path))
    .flatMap((path) =>
      path.startsWith('lib/') ? [`${file} imports ${path}`] : findInternalImports(path, visited),
    );
}
