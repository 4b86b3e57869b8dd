import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { siteFolder } from '../../../scripts/docs/serve-site.ts';

const pages = new Map(
  globSync('**/*.html', { cwd: siteFolder }).map((path) => [
    `/${path}`,
    readFileSync(join(siteFolder, path), 'utf8'),
  ]),
);

/** VitePress checks only the links between Markdown files. This also checks anchors, pictures and the navigation. */
function findDeadLinks(page: string, html: string): readonly string[] {
  return [...html.matchAll(/<[^<>]+ (?:href|src)="([^"]+)"/g)]
    .map(([, target = '']) => new URL(target, `file://${page}`))
    .filter((url) => url.protocol === 'file:' && !exists(url))
    .map(({ pathname, hash }) => `${page}: ${pathname}${hash}`);
}

function exists({ pathname, hash }: URL): boolean {
  const path = pathname.replace(/\/$/, '/index.html');
  if (hash === '') return existsSync(join(siteFolder, path));
  return pages.get(path)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`) ?? false;
}

describe('a link within the site', () => {
  it('points to an existing file and anchor', () => {
    expect(pages.size, 'pages built by "npm run docs -- site"').toBeGreaterThan(100);
    expect([...pages].flatMap(([page, html]) => findDeadLinks(page, html))).toEqual([]);
  });

  it('leads to the API page of a symbol, where the Markdown names its source file', () => {
    expect(pages.get('/guides/run-a-job.html')).toContain(
      '<a href="/reference/api/lanekeeper/functions/defineJob.html"><code>defineJob</code></a>',
    );
  });

  it('is reported if its file or anchor is missing', () => {
    expect(findDeadLinks('/faq.html', '<a href="/"><a href="/#no"><img src="no.svg">')).toEqual([
      '/faq.html: /#no',
      '/faq.html: /no.svg',
    ]);
  });
});
