import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { pages } from './pages.ts';

interface Link {
  readonly page: string;
  readonly label: string;
  readonly path: string;
  readonly anchor: string | undefined;
}

const findLinks = (page: string, text: string): readonly Link[] =>
  [...text.matchAll(/\[([^\]]+)\]\(([^)\s]+)\)/g)]
    .filter(([, , target = '']) => !/^[a-z]+:/.test(target))
    .map(([, label = '', target = '']) => {
      const [path = '', anchor] = target.split('#');
      return { page, label, path: path === '' ? page : join(dirname(page), path), anchor };
    });

/** Returns why a link is broken, or undefined if it works. */
function checkLink({ label, path, anchor }: Link): string | undefined {
  if (!existsSync(path)) return `${path} does not exist`;
  if (anchor !== undefined && !findAnchors(readFileSync(path, 'utf8')).has(anchor))
    return `${path} has no heading #${anchor}`;
  // The site finds the API page by the symbol alone, so only readers on GitHub would notice a wrong file.
  const [, symbol] = /^`(\w+)`$/.exec(label) ?? [];
  if (symbol !== undefined && /^lib\/.+\.ts$/.test(path) && !declares(path, symbol))
    return `${path} does not declare ${symbol}`;
  return undefined;
}

function declares(path: string, symbol: string): boolean {
  const declaration = `^(\\w+ )*(class|const|function|interface|type) ${symbol}\\b`;
  return new RegExp(declaration, 'm').test(readFileSync(path, 'utf8'));
}

const findAnchors = (text: string): ReadonlySet<string> =>
  new Set(
    [...text.replaceAll(/^```[\s\S]*?^```/gm, '').matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\- ]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );

describe('a link', () => {
  const check = (text: string) => findLinks('README.md', text).map(checkLink);

  it('points to an existing file or heading', () => {
    const links = pages.flatMap((page) => findLinks(page, readFileSync(page, 'utf8')));

    const broken = links.flatMap((link) => {
      const problem = checkLink(link);
      return problem === undefined ? [] : [`${link.page}: ${problem}`];
    });

    expect(links.length).toBeGreaterThan(15);
    expect(broken).toEqual([]);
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
