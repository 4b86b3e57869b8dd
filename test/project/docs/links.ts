// Finds and follows the links of Markdown pages, in this repository or in an installed package.

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface Link {
  readonly page: string;
  readonly label: string;
  readonly path: string;
  readonly anchor: string | undefined;
}

export const findLinks = (page: string, text: string): readonly Link[] =>
  [...text.matchAll(/\[([^\]]+)\]\(([^)\s]+)\)/g)]
    .filter(([, , target = '']) => !/^[a-z]+:/.test(target))
    .map(([, label = '', target = '']) => {
      const [path = '', anchor] = target.split('#');
      return { page, label, path: path === '' ? page : join(dirname(page), path), anchor };
    });

/** Returns a line for each broken link, which names its page. */
export function findBroken(links: readonly Link[]): readonly string[] {
  return links.flatMap((link) => {
    const problem = checkLink(link);
    return problem === undefined ? [] : [`${link.page}: ${problem}`];
  });
}

/** Returns why a link is broken, or undefined if it works. */
export function checkLink({ label, path, anchor }: Link): string | undefined {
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
