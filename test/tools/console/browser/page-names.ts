import { readFileSync } from 'node:fs';

/** The names of the console's pages. We read them from the source, because Node.js can't import JSX. */
export const pages: readonly string[] = Array.from(
  readFileSync('lib/tools/console/page/pages.tsx', 'utf8').matchAll(/\bname: '([\w-]+)'/g),
  ([, name = '']) => name,
);
