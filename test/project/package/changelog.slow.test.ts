import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { addRelease } from '../../../scripts/release/changelog.ts';

const release = { version: '0.2.0', date: '2026-12-01' };

describe('a release', () => {
  it('moves the unreleased entries under the new version and keeps older sections', () => {
    const before = '# Changelog\n\n## Unreleased\n\n- a\n\n## 0.1.0 (2026-11-01)\n\n- b\n';

    expect(addRelease(before, release)).toBe(
      '# Changelog\n\n## Unreleased\n\n## 0.2.0 (2026-12-01)\n\n- a\n\n## 0.1.0 (2026-11-01)\n\n- b\n',
    );
  });

  it('works on docs/CHANGELOG.md once that has an entry', () => {
    const changelog = readFileSync('docs/CHANGELOG.md', 'utf8');
    const withEntry = changelog.replace('## Unreleased\n', '## Unreleased\n\n- a\n');

    expect(addRelease(withEntry, { ...release, version: '0.0.0' })).toContain(
      '\n## 0.0.0 (2026-12-01)\n\n- a\n',
    );
  });

  it.each([
    ['no Unreleased section', '# Changelog\n', /nothing under "Unreleased"/],
    [
      'an empty Unreleased section',
      '## Unreleased\n\n## 0.1.0 (x)\n\n- b\n',
      /nothing under "Unreleased"/,
    ],
    [
      'a section for the version',
      '## Unreleased\n\n- a\n\n## 0.2.0 (x)\n\n- b\n',
      /section for 0.2.0/,
    ],
  ])('fails if the changelog has %s', (_, text, message) => {
    expect(() => addRelease(text, release)).toThrow(message);
  });
});
