import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** All written pages, without the generated API reference and the site's packages. */
export const pages: readonly string[] = [
  ...readdirSync('.').filter((name) => name.endsWith('.md')),
  '.github/SECURITY.md',
  ...listFiles('functions', '.md'),
  ...listFiles('lib/tools/starter', '.md'),
  ...listFiles('docs', '.md').filter((path) => !/^docs\/(reference\/api|site)\//.test(path)),
];

export function listFiles(folder: string, extension: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith(extension))
    .map((name) => join(folder, name));
}
