import { globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { DefaultTheme } from 'vitepress';

/** Makes a group of each item in the lists of index.md. The groups behind the guides open only for their own pages. */
export function buildSidebar(docsFolder: string): DefaultTheme.SidebarItem[] {
  const home = readFileSync(join(docsFolder, 'index.md'), 'utf8');
  const endOfGuides = home.indexOf('\n## In depth');
  return [...home.matchAll(/^- \*\*(.+?):\*\*(.+(?:\n {2}.+)*)/gm)].map(
    ({ 1: text = '', 2: links = '', index }) => ({
      text,
      items: [...links.matchAll(/\[(.+?)\]\((.+?)\)/g)].map(([, label = '', page]) => ({
        text: label,
        link: `/${page}`,
      })),
      ...(index > endOfGuides && { collapsed: true }),
    }),
  );
}

/** Makes a group of each entry point, with its functions and classes first, and then its types. */
export function buildApiSidebar(docsFolder: string): DefaultTheme.SidebarItem[] {
  const list = (pattern: string) => globSync(pattern, { cwd: docsFolder }).sort();
  return list('reference/api/lanekeeper/**/index.md')
    .map(dirname)
    .sort()
    .map((folder) => ({
      text: folder.replace('reference/api/', ''),
      link: `/${folder}/`,
      collapsed: true,
      items: ['functions', 'classes', 'interfaces', 'type-aliases', 'variables']
        .flatMap((kind) => list(`${folder}/${kind}/*.md`))
        .map((page) => ({ text: basename(page, '.md'), link: `/${page}` })),
    }));
}
