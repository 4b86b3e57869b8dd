import { globSync } from 'node:fs';
import { posix } from 'node:path';
import type { MarkdownRenderer } from 'vitepress';

/**
 * Points a link to a file of lib/ at the API reference, if its text is a symbol in backticks.
 *
 * The API pages are not committed, so a direct link to them would be broken on GitHub.
 */
export function linkToApi(markdown: MarkdownRenderer, docsFolder: string): void {
  const apiPages = globSync('reference/api/**/*.md', { cwd: docsFolder });
  markdown.core.ruler.push('api-links', ({ tokens, env }) => {
    const inline = tokens.flatMap(({ children }) => children ?? []);
    for (const [i, open] of inline.entries()) {
      const text = inline[i + 1];
      const isSource = /^(\.\.\/)+lib\/.+\.ts$/.test(open.attrGet('href') ?? '');
      if (!isSource || text?.type !== 'code_inline' || text.content.endsWith('.ts')) continue;

      const found = apiPages.filter((page) => posix.basename(page, '.md') === text.content);
      if (found.length !== 1)
        throw new Error(
          `${env.relativePath} links to "${text.content}", which has ${found.length} API pages instead of one. Name a public symbol, or remove the backticks to link to the file.`,
        );
      open.attrSet('href', `/${found[0]}`);
    }
  });
}

/**
 * Points links that leave docs/, such as those to tests, at the repository.
 *
 * While package.json names no repository, they become text with the file's path as a tooltip.
 */
export function linkToRepository(markdown: MarkdownRenderer, url: string | undefined): void {
  markdown.core.ruler.push('repository-links', ({ tokens, env }) => {
    const inline = tokens.flatMap(({ children }) => children ?? []);
    for (const [i, open] of inline.entries()) {
      const href = open.attrGet('href') ?? '';
      const path = posix.join('docs', posix.dirname(env.relativePath), href);
      if (path.split('/')[0] === 'docs') continue;

      if (url === undefined) replaceWithCitation(inline.slice(i), path);
      else open.attrSet('href', `${url}/blob/HEAD/${path}`);
    }
  });
}

/** Replaces the link that starts at the first token. */
function replaceWithCitation(tokens: readonly { type: string }[], path: string): void {
  const close = tokens.find(({ type }) => type === 'link_close');
  Object.assign(tokens[0] ?? {}, { type: 'cite_open', tag: 'cite', attrs: [['title', path]] });
  Object.assign(close ?? {}, { type: 'cite_close', tag: 'cite' });
}
