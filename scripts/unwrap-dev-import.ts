/**
 * A step of `npm run build`. The compiler wraps each computed import in a helper that turns `.ts` into `.js`, and moves
 * the import's comments into that call. Turbopack doesn't see `webpackIgnore` there, so a Next.js app could not load the
 * client of `lanekeeper dev`. That import names a package, and needs no helper.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const file = 'dist/aws/on-dev.js';
const wrappedImport = /import\(__rewriteRelativeImportExtension\((.*?)\)\);/s;
writeFileSync(file, readFileSync(file, 'utf8').replace(wrappedImport, 'import($1);'));
