import { describe, expect, it } from 'vitest';
import { findProblems, type Release } from '../../../scripts/release/problems.ts';

const release: Release = {
  manifest: { version: '1.2.0', repository: { url: 'git+https://github.com/ada/lanes.git' } },
  changelog: '# Changelog\n\n## 1.2.0 (2026-12-01)\n',
  pages: { 'README.md': 'npm install lanekeeper' },
  env: { GITHUB_REPOSITORY: 'ada/lanes', GITHUB_REF_NAME: 'v1.2.0' },
};

describe('the release check', () => {
  it('accepts a complete release, on GitHub and on your own machine', () => {
    expect(findProblems(release)).toEqual([]);
    expect(findProblems({ ...release, env: {} })).toEqual([]);
  });

  it.each<[Partial<Release>, string]>([
    [{ manifest: { version: '1.2.0' } }, 'npm pkg set repository'],
    [{ env: { GITHUB_REPOSITORY: 'bob/lanes' } }, 'names ada/lanes, but this is bob/lanes'],
    [{ env: { GITHUB_REF_NAME: 'v1.3.0' } }, 'The tag is v1.3.0, but the version is 1.2.0'],
    [{ changelog: '\n## Unreleased\n' }, 'no section for 1.2.0'],
    [{ pages: { 'README.md': "It isn't on npm yet." } }, 'README.md says'],
    [{ pages: { 'README.md': 'npm install ./lanekeeper-0.1.0.tgz' } }, 'or a tarball'],
    [{ pages: { 'README.md': 'npx git+https://git.example/lanekeeper.git init' } }, 'from git'],
    [{ manifest: { ...release.manifest, private: true } }, 'npm pkg delete private'],
  ])('refuses %j', (change, problem) => {
    expect(findProblems({ ...release, ...change })).toEqual([expect.stringContaining(problem)]);
  });
});
