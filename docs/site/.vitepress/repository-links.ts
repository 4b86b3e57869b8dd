import { posix } from 'node:path';
import type { MarkdownRenderer } from 'vitepress';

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
