import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { checkLink, findBroken, findLinks, type Link } from './links.ts';
import { pages } from './pages.ts';

/** The starter links to the installed package, whose pages have the same paths as in this repository. */
function resolveInstalledPackage(link: Link): Link {
  return { ...link, path: link.path.replace('lib/tools/starter/node_modules/lanekeeper/', '') };
}

describe('a link', () => {
  const check = (text: string) => findLinks('README.md', text).map(checkLink);

  it('points to an existing file or heading', () => {
    const links = pages.flatMap((page) => findLinks(page, readFileSync(page, 'utf8')));

    expect(links.length).toBeGreaterThan(15);
    expect(findBroken(links.map(resolveInstalledPackage))).toEqual([]);
  });

  it('is reported if its target is missing', () => {
    expect(check('[x](nowhere.md)')).toEqual(['nowhere.md does not exist']);
    expect(check('[x](README.md#nowhere)')).toEqual(['README.md has no heading #nowhere']);
  });

  it('to a symbol is reported unless its file declares that symbol', () => {
    expect(check('[`defineJob`](lib/jobs/define-job.ts)')).toEqual([undefined]);
    expect(check('[`defineJob`](lib/index.ts)')).toEqual([
      'lib/index.ts does not declare defineJob',
    ]);
  });
});

describe('a page of docs/', () => {
  it('is listed on the home page, from which the sidebar is made', () => {
    const home = 'docs/index.md';
    const listed = [home, ...findLinks(home, readFileSync(home, 'utf8')).map(({ path }) => path)];

    const unlisted = pages.filter((page) => page.startsWith('docs/') && !listed.includes(page));

    expect(unlisted).toEqual([]);
  });
});
