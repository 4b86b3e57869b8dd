// A step of `npm run build`: writes the console's page into the package, so that users need neither its libraries nor a bundler.

import { mkdirSync, writeFileSync } from 'node:fs';
import { bundlePage } from '../lib/console/bundle-page.ts';

mkdirSync('dist/console/page', { recursive: true });
for (const { name, contents } of await bundlePage())
  writeFileSync(`dist/console/page/${name}`, contents);
