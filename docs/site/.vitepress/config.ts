import { fileURLToPath } from 'node:url';
import { slug } from 'github-slugger';
import { defineConfig, type MarkdownRenderer } from 'vitepress';
import manifest from '../../../package.json' with { type: 'json' };
import { findGitHubRepository } from '../../../scripts/release/problems.ts';
import { accessibleTheme } from './accessible-theme.ts';
import { linkToApi, linkToRepository } from './repository-links.ts';
import { buildApiSidebar, buildSidebar } from './sidebar.ts';

const docsFolder = fileURLToPath(new URL('../..', import.meta.url));
const repository = findGitHubRepository(manifest);
const repositoryUrl = repository && `https://github.com/${repository}`;

export default defineConfig({
  title: manifest.name,
  description: manifest.description,
  srcDir: docsFolder,
  srcExclude: ['site/**'],
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  metaChunk: true,
  markdown: {
    // The same pages are read on GitHub, so anchors must match, and braces are only text.
    anchor: { slugify: slug },
    attrs: { disable: true },
    languageAlias: { mts: 'ts', cts: 'ts' },
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-default' },
    config: (markdown) =>
      markdown
        .use(linkToApi, docsFolder)
        .use(linkToRepository, repositoryUrl)
        .use(replaceEmptyHeaders),
  },
  transformPageData({ relativePath, frontmatter }) {
    // These pages are not read in order, so they have no next page.
    if (relativePath.startsWith('reference/api/')) frontmatter['next'] = false;
  },
  themeConfig: {
    nav: [
      { text: 'Get started', link: '/get-started' },
      { text: 'API', link: '/reference/api/', activeMatch: '^/reference/api/' },
      { text: 'Changelog', link: '/CHANGELOG' },
    ],
    sidebar: { '/': buildSidebar(docsFolder), '/reference/api/': buildApiSidebar(docsFolder) },
    outline: 'deep',
    search: {
      provider: 'local',
      options: {
        miniSearch: {
          searchOptions: {
            combineWith: 'AND',
            // A short word has to match, or "fan" would find every "an".
            fuzzy: (word: string) => word.length > 4 && 0.2,
            // Who searches for "rate limit" wants the guide before the types that mention it.
            boostDocument: (id: string) => (id.startsWith('/guides') ? 2 : 1),
          },
        },
      },
    },
    ...(repositoryUrl && { socialLinks: [{ icon: 'github', link: repositoryUrl }] }),
  },
  vite: {
    // The search index is one large chunk, which loads only when the search opens.
    build: { chunkSizeWarningLimit: 2_000 },
    plugins: [
      accessibleTheme,
      {
        // Vite would look for Vue above docs/. Node finds it in this folder when it renders the pages.
        name: 'external-vue',
        enforce: 'pre',
        resolveId: (id, _importer, { ssr }) =>
          ssr && /^vue(\/|$)/.test(id) ? { id, external: true } : undefined,
      },
    ],
  },
});

/** Makes the empty corner of a table a plain cell, because screen readers expect text in a header. */
function replaceEmptyHeaders(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push('empty-headers', ({ tokens }) => {
    for (const [i, token] of tokens.entries())
      if (token.tag === 'th' && tokens[i + token.nesting]?.content === '') token.tag = 'td';
  });
}
