import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));

/** Turns a range such as `>=22.16` into 22016. A range of another form gives NaN, and so needs a look. */
function readOldestNode(path: string): number {
  const range = packages[path].engines?.node ?? '>=0';
  const [, major, minor = 0] = /^>= ?(\d+)(?:\.(\d+))?(?:\.0)?$/.exec(range) ?? [];
  return Number(major) * 1_000 + Number(minor);
}

it.each(Object.keys(packages[''].dependencies))('%s supports our oldest Node', (name) => {
  expect(readOldestNode(`node_modules/${name}`)).toBeLessThanOrEqual(readOldestNode(''));
});
