import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { pages } from './pages.ts';

interface Link {
  readonly page: string;
  readonly text: string;
  readonly path: string;
  readonly anchor: string | undefined;
}

const findLinks = (page: string, text: string): readonly Link[] =>
  [...text.matchAll(/\[([^\]]+)\]\(([^)\s]+)\)/g)]
    .map(([, label = '', target = '']) => ({ label, target }))
    .filter(({ target }) => !/^[a-z]+:/.test(target))
    .map(({ label, target }) => {
      const [path = '', anchor] = target.split('#');
      return { page, text: label, path: path === '' ? page : join(dirname(page), path), anchor };
    });

/** Returns why a link is broken, or undefined if it works. The text of a link to a test must be its title or path. */
function checkLink({ path, anchor, text }: Link): string | undefined {
  if (!existsSync(path)) return `${path} does not exist`;
  if (anchor !== undefined && !findAnchors(readFileSync(path, 'utf8')).has(anchor))
    return `${path} has no heading #${anchor}`;
  if (
    path.endsWith('.test.ts') &&
    text !== path &&
    !findTestTitles(readFileSync(path, 'utf8')).has(text)
  )
    return `${path} has no test called "${text}"`;
  return undefined;
}

/** Returns the titles of all `describe` and `it` calls, including those with `.each`. */
function findTestTitles(code: string): ReadonlySet<string> {
  const names = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node)) {
      const [name] = node.arguments;
      const isTest = /^(describe|it)\b/.test(node.expression.getText());
      if (isTest && name !== undefined && ts.isStringLiteralLike(name)) names.add(name.text);
    }
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile('code.ts', code, ts.ScriptTarget.ES2023, true));
  return names;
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
  it('points to an existing file, heading or test', () => {
    const links = pages.flatMap((page) => findLinks(page, readFileSync(page, 'utf8')));

    const broken = links.flatMap((link) => {
      const problem = checkLink(link);
      return problem === undefined ? [] : [`${link.page}: ${problem}`];
    });

    expect(links.length).toBeGreaterThan(15);
    expect(broken).toEqual([]);
  });

  it('is reported if its target is missing', () => {
    const check = (text: string) => findLinks('README.md', text).map(checkLink);

    expect(check('[x](nowhere.md)')).toEqual(['nowhere.md does not exist']);
    expect(check('[x](README.md#nowhere)')).toEqual(['README.md has no heading #nowhere']);
    expect(check('[pages](test/project/docs/links.slow.test.ts)')).toEqual([
      'test/project/docs/links.slow.test.ts has no test called "pages"',
    ]);
  });
});

describe('a page of docs/', () => {
  it('is listed on the home page, from which the sidebar is made', () => {
    const home = 'docs/index.md';
    const listed = [home, ...findLinks(home, readFileSync(home, 'utf8')).map(({ path }) => path)];

    const unlisted = pages.filter(
      (page) => /^docs\/(?!decisions)/.test(page) && !listed.includes(page),
    );

    expect(unlisted).toEqual([]);
  });
});

describe('docs/reference/failure-modes.md', () => {
  it('links to a test in each row', () => {
    const page = readFileSync('docs/reference/failure-modes.md', 'utf8');
    const rows = [...page.matchAll(/^\| (?!failure \||action \||---)(.*) \|$/gm)].map(
      ([, row = '']) => row,
    );

    expect(rows.length).toBeGreaterThan(15);
    expect(rows.filter((row) => !/\.test\.ts\)$/.test(row))).toEqual([]);
  });
});

describe('the index of decisions', () => {
  it('lists each page by its title', () => {
    const decisions = readdirSync('docs/decisions').filter((name) => name !== 'README.md');
    const index = readFileSync('docs/decisions/README.md', 'utf8');

    const unlisted = decisions.filter((name) => {
      const [, title] = /^# (.+)$/m.exec(readFileSync(`docs/decisions/${name}`, 'utf8')) ?? [];
      return !index.includes(`- [${title}](${name})`);
    });

    expect(decisions.length).toBeGreaterThan(0);
    expect(unlisted).toEqual([]);
  });
});
