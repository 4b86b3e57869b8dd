import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DefaultTheme } from 'vitepress';

/** Makes a group of each item in the lists of index.md. The groups behind the guides open only for their own pages. */
export function buildSidebar(docsFolder: string): DefaultTheme.SidebarItem[] {
  const home = readFileSync(join(docsFolder, 'index.md'), 'utf8');
  const endOfGuides = home.indexOf('\n## In depth');
  return [...home.matchAll(/^- \*\*(.+?):\*\*(.+(?:\n {2}.+)*)/gm)].map(
    ({ 1: text = '', 2: links = '', index }) => ({
      text,
      items: listLinks(links, '/'),
      ...(index > endOfGuides && { collapsed: true }),
    }),
  );
}

function listLinks(markdown: string, folder: string): DefaultTheme.SidebarItem[] {
  return [...markdown.matchAll(/\[(.+?)\]\((.+?)\)/g)].map(([, text = '', page]) => ({
    text,
    link: `${folder}${page}`,
  }));
}
