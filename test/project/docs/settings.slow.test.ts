import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { renderSettings } from '../../../scripts/docs/settings.ts';
import { pages } from './pages.ts';

const page = 'docs/reference/settings.md';
const marker = '<!-- The rest is generated from the docstrings by "npm run docs -- settings". -->';
const [handWritten = ''] = readFileSync(page, 'utf8').split(marker);

describe('the page of settings', () => {
  const tables = renderSettings();

  it('matches the code (update it with npm run docs -- settings)', async () => {
    await expect(`${handWritten}${marker}\n\n${tables}\n`).toMatchFileSnapshot(`../../../${page}`);
  });

  it('lists each environment variable that a guide or the reference names', () => {
    const variables = pages
      .filter((path) => /^docs\/(guides|reference)\//.test(path))
      .flatMap((path) => readFileSync(path, 'utf8').match(/LANEKEEPER_[A-Z_]+/g) ?? []);

    expect(variables.filter((name) => !handWritten.includes(`\`${name}\``))).toEqual([]);
  });
});
