// A step of `npm run build`: writes the console's page into the package, so that users need neither its libraries nor a bundler.

import { mkdirSync, writeFileSync } from 'node:fs';
import { bundlePage } from '../lib/tools/console/bundle-page.ts';

mkdirSync('dist/tools/console/page', { recursive: true });
for (const { name, contents } of await bundlePage())
  writeFileSync(`dist/tools/console/page/${name}`, contents);
